import { Injectable, type CallHandler, type ExecutionContext, type NestInterceptor } from '@nestjs/common';
import { finalize, map, type Observable } from 'rxjs';
import { sessionOf } from './socket-session.js';

/** Counts a request against the limits of its connection, and wraps its result as `{ok: true, result}`. */
@Injectable()
export class AcknowledgementInterceptor implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler<object>): Observable<object> {
    const session = sessionOf(context);
    session.beginRequest();
    return next.handle().pipe(
      map((result) => ({ ok: true, result })),
      finalize(() => session.endRequest()),
    );
  }
}
