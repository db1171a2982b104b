import { Inject, Injectable, type CallHandler, type ExecutionContext, type NestInterceptor } from '@nestjs/common';
import { concatMap, EMPTY, finalize, from, map, of, type Observable } from 'rxjs';
import type { NodeService } from '@latchkey/node-service';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { isLight, JsonText } from '../../json/json-chunks.js';
import { NODE_SERVICE } from '../../injection-tokens.js';
import { sessionOf } from './session/socket-session.js';

const written = async (result: object): Promise<JsonText> => eventLoopScheduler.run(JsonText.of(result));

/** Counts a request against the limits of its connection, and wraps its result as `{ok: true, result}`. */
@Injectable()
export class AcknowledgementInterceptor implements NestInterceptor {
  constructor(@Inject(NODE_SERVICE) private readonly service: NodeService) {}

  intercept(context: ExecutionContext, next: CallHandler<object>): Observable<object> {
    const session = sessionOf(context);
    session.beginRequest();
    const { loading } = this.service.early;
    // Only renewals are served while a takeover loads the store.
    const mustWait = loading !== null && context.switchToWs().getPattern() !== 'lease:keepalive';
    const handleIfPresent = (): Observable<object> => (session.socket.connected ? next.handle() : EMPTY);
    return (mustWait ? from(loading).pipe(concatMap(handleIfPresent)) : next.handle()).pipe(
      concatMap((result) => (isLight(result) ? of(result) : written(result))),
      map((result) => ({ ok: true, result })),
      finalize(() => session.endRequest()),
    );
  }
}
