import type { RequestFields } from '../../api/requests/api-requests.js';
import type { AcquireLockBody } from './locks.dto.js';

/** What the routes that wait for a lock or for leadership have in common. */
export const WAITING_ROUTE = {
  description: 'Waits for up to `waitMs`. A client that disconnects leaves the queue, unless it sent `stayQueued`.',
  response: 'Grant',
  errors: ['LEASE_NOT_FOUND', 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT', 'LOCK_NOT_HELD', 'QUOTA_EXCEEDED'],
} as const;

/** The fields that no body has. The route for several locks adds `otherNames`. */
type WireOnly = 'otherNames' | 'traceparent' | 'value' | 'ttlMs' | 'holdId' | 'signsInAgain';

/** Fields that are null count as absent. The compiler demands every field of the body, and of the request. */
export function acquireRequest(name: string, body: AcquireLockBody): RequestFields<'acquire'> {
  const permits = body.permits ?? undefined;
  // `permits` implies a semaphore. An explicit `exclusive` is the plain lock, which every cluster version has.
  const mode = body.mode ?? (permits === undefined ? 'exclusive' : 'semaphore');
  return {
    space: 'locks' as const,
    name,
    lease: body.lease,
    waitMs: body.waitMs ?? 0,
    stayQueued: body.stayQueued ?? undefined,
    owner: body.owner ?? undefined,
    caller: body.caller ?? undefined,
    lockDelayMs: body.lockDelayMs ?? undefined,
    holding: body.holding ?? undefined,
    mode: mode === 'exclusive' ? undefined : mode,
    permits,
    weight: body.weight ?? undefined,
  } satisfies Record<keyof AcquireLockBody | Exclude<keyof RequestFields<'acquire'>, WireOnly>, unknown>;
}
