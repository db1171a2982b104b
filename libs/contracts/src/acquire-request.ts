import type { LockMode } from './records.js';

export type WireQueueSpace = 'locks' | 'elections';

/** With any of these fields of `acquire`, the queue entry belongs to one caller of the lease. */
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
  /** Makes it a timed lock, which needs `holdId`. */
  readonly ttlMs?: number;
  /** A new lease id for the timed hold, chosen at random, so that the client can end the hold without having seen a response. */
  readonly holdId?: string;
};

export type AcquireRequest = LockKindFields & {
  readonly space: WireQueueSpace;
  readonly name: string;
  readonly lease: string;
  /** 0 = do not wait: LOCK_HELD with `details.holder`. Absent = wait as long as the lease lives and the request is not cancelled. */
  readonly waitMs?: number;
  /** The queue entry outlasts a time-out or cancellation, until it is released or its lease ends. */
  readonly stayQueued?: boolean;
  /** The queue entry outlasts the end of the token, because the client gets another and repeats the request. */
  readonly signsInAgain?: boolean;
  /** Locks: any JSON, shown to whoever inspects the lock. */
  readonly owner?: unknown;
  /** Locks: a W3C trace context, stored with the queue entry. It also asks for `waitedFor`. */
  readonly traceparent?: string;
  /** Elections: the proclaimed value. */
  readonly value?: Uint8Array;
};
