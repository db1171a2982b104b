import { Injectable, type CallHandler, type ExecutionContext, type NestInterceptor } from '@nestjs/common';
import { concatMap, finalize, map, of, type Observable } from 'rxjs';
import { eventLoopScheduler } from '@latchkey/scheduler';
import { isLight, JsonText } from '../../json/json-chunks.js';
import { sessionOf } from './socket-session.js';

const written = async (result: object): Promise<JsonText> => eventLoopScheduler.run(JsonText.of(result));

/** Counts a request against the limits of its connection, and wraps its result as `{ok: true, result}`. */
@Injectable()
export class AcknowledgementInterceptor implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler<object>): Observable<object> {
    const session = sessionOf(context);
    session.beginRequest();
    return next.handle().pipe(
      concatMap((result) => (isLight(result) ? of(result) : written(result))),
      map((result) => ({ ok: true, result })),
      finalize(() => session.endRequest()),
    );
  }
}
