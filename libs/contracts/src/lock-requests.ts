import type { LockMode, WireQueueEntry } from './records.js';

/** Fields of `acquire` that need cluster version 5. With any of them, the queue entry belongs to one caller of the lease. */
export type LockKindFields = {
  readonly mode?: LockMode;
  /** Tells several holders under one lease apart. Default: `0`. */
  readonly caller?: string;
  /** Required for a semaphore. */
  readonly permits?: number;
  readonly weight?: number;
  /** Further exclusive locks, granted together with `name` or not at all. */
  readonly otherNames?: readonly string[];
  readonly lockDelayMs?: number;
  /** Fencing tokens of the lease's locks that the caller keeps while it waits. Used to detect deadlocks. */
  readonly holding?: readonly number[];
};

/** One period in which a lock was held. Times are the leader's wall clock, in ms since 1970. */
export type LockHold = WireQueueEntry & {
  readonly acquiredAtMs: number;
  /** This and `endReason` are null while the lock is still held. */
  readonly endedAtMs: number | null;
  readonly endReason: 'released' | 'forced' | 'expired' | 'revoked' | null;
};

export interface LockOperations {
  /** `holds`: newest first. */
  lockHistory: {
    request: { readonly name: string };
    result: { readonly name: string; readonly holds: readonly LockHold[] };
  };
  /**
   * Opens a watch under the request's id, replacing the connection's previous one. It gets a `delete` event, with `previous`, for each
   * lock or leadership that is taken from the lease, and ends with LEASE_NOT_FOUND when the lease does.
   * `fencingTokens`: the lease's queue entries at `revision`; null if this node does not know the lease.
   */
  watchEvictions: {
    request: { readonly lease: string };
    result: { readonly revision: number; readonly fencingTokens: readonly number[] | null };
  };
}
