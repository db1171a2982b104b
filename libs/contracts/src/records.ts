import type { InstanceInfo } from './instance.js';

export type Consistency = 'linearizable' | 'serializable';

/** A key as clients see it. Keys are text (UTF-8); values are bytes. */
export type WireRecord = {
  readonly key: string;
  readonly value: Uint8Array;
  readonly createRevision: number;
  /** The revision of the last write, and the ETag over HTTP. */
  readonly modRevision: number;
  /** The number of writes since the key was created. */
  readonly version: number;
  /** Lease id (16 hex digits), or null. */
  readonly lease: string | null;
  /** Leader's wall clock, ms since 1970; for display. */
  readonly updatedAtMs: number;
};

/** One key, every key with a prefix, or a half-open range [from, to). Exactly one form is given. */
export type WireRange =
  | { readonly key: string }
  | { readonly prefix: string }
  | { readonly from: string; readonly to: string };

export type LockMode = 'exclusive' | 'shared' | 'semaphore';

export type WireQueueEntry = {
  readonly lease: string;
  /** The process behind the lease, unverified; null if it has not registered one. Absent late in a very large response. */
  readonly instance?: InstanceInfo | null;
  /** JSON given at acquire; null when there was none. */
  readonly owner: unknown;
  readonly mode: LockMode;
  /** Which caller of the lease; absent for a plain exclusive lock. */
  readonly caller?: string;
  /** Semaphores only. */
  readonly weight?: number;
  readonly lockDelayMs?: number;
  /** Timed locks only: the present TTL of a hold; for a waiter or a finished hold, the TTL that it asked for. */
  readonly ttlMs?: number;
  /** The `id` of a running timed hold, which is also its own lease. `lease` is the session that acquired it, and may have ended. */
  readonly holdId?: string;
  /** The time that a running timed hold has left. Absent in errors and serializable reads, and if the leader did not respond. */
  readonly remainingMs?: number;
  readonly fencingToken: number;
};

export type WireHolder = WireQueueEntry & {
  /** How long it has been held. */
  readonly sinceMs: number;
  /** The lease expired `sinceMs` ago. The entry keeps others out until `lockDelayMs` has passed. */
  readonly delayed?: true;
};
export type WireWaiter = WireQueueEntry & { readonly position: number; readonly waitedMs: number };

/** `GET /v1/locks/{name}`. `sinceMs` and `waitedMs` are lengths of time, by the leader's clock at the entry and the answering node's now. */
export type WireLock = {
  readonly name: string;
  /** The permits of a semaphore; otherwise 1. */
  readonly limit: number;
  readonly holders: readonly WireHolder[];
  readonly queue: readonly WireWaiter[];
  /** Further holders or waiters did not fit into the response. */
  readonly more?: true;
};
