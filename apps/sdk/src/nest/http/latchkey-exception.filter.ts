import type { ServerResponse } from 'node:http';
import type { WireQueueEntry } from '@latchkey/contracts';
import { instanceText, withEndpoints } from '@latchkey/text';
import { Catch, HttpException, HttpStatus, type ArgumentsHost, type ExceptionFilter } from '@nestjs/common';
import { throwError } from 'rxjs';
import {
  ClientClosedError,
  LockHeldError,
  LockNotHeldError,
  OutcomeUnknownError,
  SessionLostError,
  UnavailableError,
  type LatchkeyError,
} from '../../errors/latchkey-error.js';
import { StaleFencingTokenError } from '../../fencing/fence-guard.js';
import { isRefusalOfFenceSql } from '../../fencing/fence-sql.js';
import { logger } from '../logging.js';

const RETRY_AFTER_SECONDS = '1';
const MAX_LOGGED_OWNER_CHARACTERS = 200;
const LOST = 'the lock was lost to another caller';

type Body = { readonly statusCode: number; readonly code: string; readonly message: string };
/** What the responses of Express and Fastify have in common. */
type Reply = { status(code: number): Reply; header(name: string, value: string): Reply; send(body: Body): unknown };

/** Matches the refusal of `fenceSql`, whose class is the query library's, unless the application has chosen a response for it. */
// oxlint-disable-next-line typescript/no-extraneous-class -- @Catch takes only classes
class FenceRefusal {
  static [Symbol.hasInstance](error: unknown): boolean {
    return isRefusalOfFenceSql(error) && !(error instanceof HttpException);
  }
}

/** Responds with 409 if a lock is held or was lost, and with 503 and `Retry-After` if the cluster is unavailable. */
@Catch(
  LockHeldError,
  LockNotHeldError,
  StaleFencingTokenError,
  FenceRefusal,
  UnavailableError,
  SessionLostError,
  OutcomeUnknownError,
  ClientClosedError,
)
export class LatchkeyExceptionFilter implements ExceptionFilter<LatchkeyError> {
  /** GraphQL, microservices and gateways get the same body as an error of their kind. */
  // oxlint-disable-next-line typescript/no-explicit-any -- as in Nest's own interface, so that an override may return this result as any type
  catch(error: LatchkeyError, host: ArgumentsHost): any {
    const body = bodyOf(error);
    // The application's clients must not see holders, leases or endpoints.
    logger.warn(
      `${body.statusCode}: ${withEndpoints(error.message, error)}${error instanceof LockHeldError ? holderText(error) : ''}`,
    );
    switch (host.getType<string>()) {
      case 'http':
        return respond(host, body, error.hasRun === true);
      case 'graphql':
        throw Object.assign(new Error(body.message), { extensions: { code: body.code, statusCode: body.statusCode } });
      case 'rpc':
        return throwError(() => ({ status: 'error', ...body }));
      case 'ws':
        return void host
          .switchToWs()
          .getClient()
          .emit?.('exception', { status: 'error', ...body });
      default:
        // Without a result, Nest handles the error as it would without the filter.
        return undefined;
    }
  }
}

/** Quoted, because another client chose these texts. */
function holderText({ details }: LockHeldError): string {
  const holder: Partial<WireQueueEntry> | null = details['holder'] ?? null;
  if (holder === null) return '';
  const { owner = null, instance = null, fencingToken } = holder;
  const where = instance === null ? '' : `, instance ${JSON.stringify(instanceText(instance))}`;
  return ` (owner ${JSON.stringify(owner).slice(0, MAX_LOGGED_OWNER_CHARACTERS)}, fencing token ${fencingToken}${where})`;
}

/** @param hasRun a method that has run must not invite a retry */
function respond(host: ArgumentsHost, body: Body, hasRun: boolean): void {
  const response = host.switchToHttp().getResponse<ServerResponse & Partial<Reply> & { raw?: ServerResponse }>();
  const raw = response.raw ?? response;
  if (raw.headersSent) return void raw.end();
  const headers = body.statusCode === 503 && !hasRun ? { 'Retry-After': RETRY_AFTER_SECONDS } : {};
  // Middleware under Fastify gets Node's own response.
  const reply = response.status?.(body.statusCode);
  if (reply === undefined)
    return void raw
      .writeHead(body.statusCode, { ...headers, 'Content-Type': 'application/json' })
      .end(JSON.stringify(body));
  for (const [name, value] of Object.entries(headers)) reply.header(name, value);
  reply.send(body);
}

function bodyOf(error: LatchkeyError): Body {
  if (isRefusalOfFenceSql(error))
    return { statusCode: HttpStatus.CONFLICT, code: 'STALE_FENCING_TOKEN', message: LOST };
  const { code, details } = error;
  const conflict = (message: string): Body => ({ statusCode: HttpStatus.CONFLICT, code, message });
  const unavailable = (message: string): Body => ({ statusCode: HttpStatus.SERVICE_UNAVAILABLE, code, message });
  const lock = typeof details['name'] === 'string' ? `lock ${JSON.stringify(details['name'])}` : 'a lock';
  if (error instanceof LockHeldError) return conflict(`${lock} is held by another caller`);
  if (error instanceof LockNotHeldError || error instanceof StaleFencingTokenError) return conflict(LOST);
  if (error instanceof SessionLostError) return unavailable('the session with the lock service was lost');
  if (error instanceof OutcomeUnknownError)
    return unavailable('the lock service did not respond; the write may have taken effect');
  return unavailable('the lock service is unavailable');
}
