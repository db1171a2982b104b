import {
  OPERATIONS,
  type ClientRequest,
  type ClientResult,
  type ErrorBody,
  type OperationKind,
} from '@latchkey/contracts';
import { SEE_ENDPOINTS } from '@latchkey/text';
import {
  LatchkeyError,
  OutcomeUnknownError,
  UnavailableError,
  errorFromBody,
  throttleDelayMs,
} from '../errors/latchkey-error.js';
import type { CallOptions } from './request-port.js';
import { requestSize } from './request-size.js';

/** A request that its caller still waits for. */
export type PendingRequest = {
  /**
   * The request's sequence number in this client. With the session, it is the exactly-once identity. It is 0 for a
   * follow-up that is still waiting.
   */
  id: number;
  /** Its place among the calls: the id that it had before it was acknowledged while it waited. */
  rank: number;
  readonly kind: OperationKind;
  request: ClientRequest;
  /** The request's estimated size in a frame. */
  readonly bytes: number;
  /** Rebuilds the request before it is sent again, for example with its remaining wait time. */
  readonly refresh: ((nowMs: number) => ClientRequest) | null;
  /** The session under which it was first sent. Null until then, and for requests without one. */
  session: string | null;
  /** See `WriteOrder.restartTimeouts` for when it moves. */
  deadlineMs: number;
  /** See `CallOptions`. */
  readonly awaitsResponse?: (() => boolean) | undefined;
  /** Whether it was sent on the current connection and has no response yet. */
  sent: boolean;
  /** Whether an earlier attempt may have taken effect, because it got no response, or the outcome was unknown. */
  maybeDone: boolean;
  /** The caller no longer wants it: it is not sent again. */
  cancelled: boolean;
  /** The error with which a node refused the last attempt. */
  lastError: ErrorBody | null;
  internalErrors: number;
  /** Its neighbours among the unanswered writes that keep their order. See `WriteOrder`. */
  earlier: PendingRequest | null;
  later: PendingRequest | null;
  readonly resolve: (result: ClientResult) => void;
  readonly reject: (error: unknown) => void;
};

const RECHECK_MS = 250;

/** When the request's deadline must be checked next. It has passed if that is not after `nowMs`. */
export function dueMsOf(pending: PendingRequest, nowMs: number, isLinkBusy: boolean): number {
  const isAwaited = isLinkBusy && pending.sent && pending.awaitsResponse?.() === true;
  return isAwaited ? Math.max(pending.deadlineMs, nowMs + RECHECK_MS) : pending.deadlineMs;
}

export function newPendingRequest(
  request: ClientRequest,
  options: CallOptions,
  { deadlineMs, resolve, reject }: Pick<PendingRequest, 'deadlineMs' | 'resolve' | 'reject'>,
): PendingRequest {
  return {
    id: 0,
    rank: options.inPlaceOf ?? 0,
    kind: OPERATIONS[request.op].kind,
    request,
    bytes: requestSize(request),
    refresh: options.refresh ?? null,
    session: options.session ?? null,
    deadlineMs,
    awaitsResponse: options.awaitsResponse,
    sent: false,
    maybeDone: false,
    cancelled: false,
    lastError: null,
    internalErrors: 0,
    earlier: null,
    later: null,
    resolve,
    reject,
  };
}

export function isWrite(pending: PendingRequest): boolean {
  return pending.kind === 'sessionWrite' || pending.kind === 'leaseWrite';
}

/** The error for the caller when the client stops waiting for a response. */
export function abandonmentError(pending: PendingRequest, why: string, endpoints?: string): Error {
  const { op } = pending.request;
  const cause = pending.lastError === null ? undefined : errorFromBody(pending.lastError);
  const [state, details] = endpoints === undefined ? [undefined, {}] : [SEE_ENDPOINTS, { endpoints }];
  if (isWrite(pending) && (pending.sent || pending.maybeDone)) {
    return new OutcomeUnknownError(
      `${op}: ${why} after it was sent; it may or may not have taken effect${state === undefined ? '' : ` (${state})`}`,
      { cause, details },
    );
  }
  // TOO_MANY tells the caller more than "unavailable" would, and the node did respond.
  if (cause !== undefined && cause.code === 'TOO_MANY') return cause;
  const lastAnswer =
    pending.lastError === null ? (state ?? 'no node answered') : `last answer: ${pending.lastError.message}`;
  return new UnavailableError(`${op}: ${why} (${lastAnswer}); request not executed`, { cause, details });
}

export function missedTurnError({ request }: PendingRequest): Error {
  return new UnavailableError(
    `${request.op}: its deadline passed behind an earlier write of settings; request not executed`,
  );
}

/** Whether no attempt has taken effect or still can, so that the request may be sent under a new id. */
export function isUnexecuted({ sent, maybeDone }: PendingRequest): boolean {
  return !sent && !maybeDone;
}

/** Whether the request was refused for its rate, and certainly not executed. */
export function isThrottled(pending: PendingRequest): boolean {
  return isUnexecuted(pending) && throttleDelayMs(pending.lastError) !== null;
}

/** The error for a refused request. A refusal says nothing about an earlier attempt whose response was lost. */
export function refusalError(pending: PendingRequest, error: LatchkeyError): Error {
  if (!isWrite(pending) || !pending.maybeDone) return error;
  const message = `it was refused (${error.message}) after it was sent; it may or may not have taken effect`;
  return new OutcomeUnknownError(`${pending.request.op}: ${message}`, { cause: error });
}

export function byRank(a: PendingRequest, b: PendingRequest): number {
  return a.rank - b.rank;
}

export function cancelledError(): LatchkeyError {
  return new LatchkeyError('CANCELLED', 'the request was cancelled by its caller', { retry: 'safe' });
}
