// What the failure of an acquire or a release says about the queue entry.
import { hasCode } from '../errors/latchkey-error.js';
import type { KeptLease } from '../session/kept-lease.js';

/** Refusals after which the request has no queue entry. */
export const CLEAN_REFUSALS = [
  'INVALID_ARGUMENT',
  'TOO_LARGE',
  'CLIENT_CLOSED',
  'DEADLOCK',
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
  'PERMITS_MISMATCH',
  'UPGRADE_REQUIRED',
] as const;

/** The cluster may have granted the entry, or may still do so. It must be removed before another caller asks. */
export class UnsettledEntry extends Error {
  constructor(
    readonly lease: KeptLease,
    readonly reason: unknown,
  ) {
    super('unsettled queue entry');
  }
}

export function isGoneAnyway(error: unknown): boolean {
  return hasCode(error, 'LOCK_NOT_HELD', 'SESSION_LOST', 'LEASE_NOT_FOUND', 'CLIENT_CLOSED');
}
