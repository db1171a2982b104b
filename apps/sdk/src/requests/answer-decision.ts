import type { ErrorBody } from '@latchkey/contracts';
import type { PendingRequest } from './pending-request.js';
import { isWrite } from './pending-request.js';
import { errorFromBody, OutcomeUnknownError, throttleDelayMs } from '../errors/latchkey-error.js';

/** How often INTERNAL is retried. It is either a passing fault of the node, or a bug that every retry hits. */
export const MAX_INTERNAL_ERROR_RETRIES = 3;

export type AnswerDecision =
  /** Nothing was done, or repeating under the same identity cannot do it twice. */
  | 'retry'
  /** The session was gone and nothing was done. Retry under the next session. */
  | 'retryUnderNewSession'
  /** The node forgot this id, because the client acknowledged it while waiting. A new id finds the same queue entry. */
  | 'retryUnderNewId'
  /** The session that remembered the first attempt is gone, so its outcome cannot be known. */
  | 'outcomeUnknown'
  | 'sessionLost'
  | 'fail';

export const unknownAfterRefusal = ({ request }: PendingRequest, body: ErrorBody): Error =>
  new OutcomeUnknownError(`${request.op}: ${body.message}; an earlier attempt may have taken effect`, {
    details: body.details,
    cause: errorFromBody(body),
  });

/** Decides what to do after a node's refusal. This is the whole retry policy, by error class (FAILURE-MODES 38). */
export function decideOnRefusal(pending: PendingRequest, body: ErrorBody): AnswerDecision {
  if (pending.cancelled) return 'fail';
  switch (body.code) {
    case 'UNAVAILABLE':
    case 'OVERLOADED':
      return 'retry';
    case 'UNAUTHENTICATED':
    case 'PERMISSION_DENIED':
      return isWrite(pending) && pending.maybeDone ? 'outcomeUnknown' : 'fail';
    case 'TOO_MANY':
      // A watch is reopened by its subscription, which may have ended by then.
      if (throttleDelayMs(body) !== null) return pending.request.op === 'watch' ? 'fail' : 'retry';
      // Too many watches or leases: one has to end first, and a request that waited for that would hold up the window
      // for all others. Only a session's full window of writes clears by itself.
      return isWrite(pending) && body.details['limit'] !== 'leases' ? 'retry' : 'fail';
    case 'OUTCOME_UNKNOWN':
      return pending.kind === 'connection' || body.retry === 'never' ? 'fail' : 'retry';
    case 'INTERNAL':
      if (pending.kind !== 'connection' && pending.internalErrors < MAX_INTERNAL_ERROR_RETRIES) return 'retry';
      return isWrite(pending) ? 'outcomeUnknown' : 'fail';
    case 'SESSION_NOT_FOUND':
      if (!isWrite(pending)) return 'fail';
      if (pending.kind === 'leaseWrite') return 'sessionLost';
      return pending.maybeDone ? 'outcomeUnknown' : 'retryUnderNewSession';
    case 'SEQUENCE_ACKNOWLEDGED':
      return pending.request.op === 'acquire' ? 'retryUnderNewId' : 'fail';
    default:
      return 'fail';
  }
}
