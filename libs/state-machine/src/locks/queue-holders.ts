import type { LockTerms } from './command-types.js';

/**
 * Whether a request can share the lock with the current holders, where `holder` is any one of them. A lock is held by
 * the longest prefix of its queue for which this is true, so no request overtakes an earlier one.
 */
export function canJoin(next: LockTerms, holder: LockTerms, heldWeight: number): boolean {
  if (next.mode !== holder.mode || next.mode === 'exclusive') return false;
  return next.mode === 'shared' || heldWeight + next.weight <= next.permits;
}
