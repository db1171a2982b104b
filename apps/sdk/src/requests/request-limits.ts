import type { ClientRequest } from '@latchkey/contracts';
import { UnavailableError } from '../errors/latchkey-error.js';
import { mayUseReserve } from './operation-traits.js';

/** How far the newest request sent may be ahead of the oldest unanswered one; the node keeps 4,096 outcomes of a session. */
export const MAX_ID_WINDOW = 2_048;
/** How many requests may be in flight or waiting to be sent. One more is refused at once (OVERLOADED). */
export const MAX_PENDING_REQUESTS = 65_536;
/** Extra room above that limit for the requests that everything else depends on. */
const RESERVED_REQUESTS = 4_096;

/** Whether a client with this many unanswered requests must refuse another. */
export function isFullFor(request: ClientRequest, unanswered: number): boolean {
  if (unanswered < MAX_PENDING_REQUESTS) return false;
  return !mayUseReserve(request) || unanswered >= MAX_PENDING_REQUESTS + RESERVED_REQUESTS;
}

export const tooManyPending = (): UnavailableError =>
  new UnavailableError(`reached the limit of ${MAX_PENDING_REQUESTS} pending requests`, { code: 'OVERLOADED' });
