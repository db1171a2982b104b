import type { InstanceInfo } from '../instance.js';
import { MAX_QUEUE_NAME_BYTES } from '../limits.js';
import type { Consistency, LockMode, WireLock, WireQueueEntry } from '../records.js';
import { checkConsistency } from '../validation/check-kv.js';
import { checkAcquire, checkRelease, checkSpace } from '../validation/check-locks.js';
import { checkLeaseId, checkPositive, checkQueueName, checkText } from '../validation/field-checks.js';
import { leaseWrite, onConnection, optional, read, sessionWrite, type NoFields } from './operation.js';

export type WireQueueSpace = 'locks' | 'elections';
type InQueue = { readonly space: WireQueueSpace; readonly name: string };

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

/** A holder that a caller has waited for. */
export type Blocker = {
  readonly lease: string;
  readonly fencingToken: number;
  readonly instance: InstanceInfo | null;
  /** The W3C trace context of its acquire, if it gave one. */
  readonly traceparent: string | null;
};

/** `endedAgoMs`: since its hold ended, by the node's wall clock; 0 while it holds. */
export type WireBlocker = Blocker & { readonly endedAgoMs: number };
/** In the order in which their holds ended; current holders come last. */
type WaitedFor = { readonly waitedFor?: readonly WireBlocker[] };

export type AcquireRequest = LockKindFields & {
  readonly space: WireQueueSpace;
  readonly name: string;
  readonly lease: string;
  /** 0 = do not wait: LOCK_HELD with `details.holder`. Absent = wait as long as the lease lives and the request is not cancelled. */
  readonly waitMs?: number;
  /** The queue entry outlasts a time-out or cancellation, until it is released or its lease ends. Nodes before 0.4 refuse it. */
  readonly stayQueued?: boolean;
  /** Locks: any JSON, shown to whoever inspects the lock. */
  readonly owner?: unknown;
  /** Locks: a W3C trace context, stored with the queue entry. It also asks for `waitedFor`. Nodes before 0.3 refuse it. */
  readonly traceparent?: string;
  /** Elections: the proclaimed value. */
  readonly value?: Uint8Array;
};
/** `remainingMs`: of the lease, as its leader knows at the grant. */
export type AcquireResult = { readonly revision: number; readonly fencingToken: number; readonly remainingMs: number };

/** An election is a lock in the space `elections`. */
export const LOCK_OPERATIONS = {
  /**
   * Answered when granted, refused, timed out or cancelled. Repeating it for the same lease finds the same queue entry.
   * `waitedFor` is also in the details of LOCK_HELD, LOCK_WAIT_TIMEOUT and CANCELLED.
   */
  acquire: leaseWrite<AcquireRequest, AcquireResult & WaitedFor>(checkAcquire),
  release: leaseWrite<InQueue & { readonly lease: string; readonly caller?: string }, { readonly revision: number }>(
    checkRelease,
  ),
  forceRelease: sessionWrite<InQueue, { readonly revision: number; readonly released: boolean }>({
    space: checkSpace,
    name: checkQueueName,
  }),
  /** `blockersOf`: a lease. It asks for `waitedFor`: the holders that its plain entry has waited for, and the current ones. Nodes before 0.3 refuse it. */
  lockInspect: read<
    InQueue & { readonly consistency?: Consistency; readonly blockersOf?: string },
    WireLock & WaitedFor
  >({
    blockersOf: optional(checkLeaseId),
    space: checkSpace,
    name: checkQueueName,
    consistency: checkConsistency,
  }),
  /** `more`: further locks did not fit into the response. */
  lockList: read<
    { readonly space: WireQueueSpace; readonly prefix?: string; readonly consistency?: Consistency },
    { readonly locks: readonly WireLock[]; readonly more?: true }
  >({
    consistency: checkConsistency,
    space: checkSpace,
    prefix: optional((value, field) => checkText(value, field, MAX_QUEUE_NAME_BYTES)),
  }),
  /** `holds`: newest first. */
  lockHistory: read<{ readonly name: string }, { readonly name: string; readonly holds: readonly LockHold[] }>({
    name: checkQueueName,
  }),
  /** Ends a waiting `acquire` of this connection by its request id; that request answers CANCELLED, or its grant if that came first. */
  cancel: onConnection<{ readonly request: number }, NoFields>({ request: checkPositive }),
  /**
   * Opens a watch under the request's id, replacing the connection's previous one. It gets a `delete` event, with `previous`, for each
   * lock or leadership that is taken from the lease, and ends with LEASE_NOT_FOUND when the lease does.
   * `fencingTokens`: the lease's queue entries at `revision`; null if this node does not know the lease.
   */
  watchEvictions: onConnection<
    { readonly lease: string },
    { readonly revision: number; readonly fencingTokens: readonly number[] | null }
  >({ lease: checkLeaseId }),
};
