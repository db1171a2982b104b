import type { InstanceInfo } from '../instance.js';
import { MAX_QUEUE_NAME_BYTES } from '../limits.js';
import type { Consistency, WireLock, WireQueueEntry } from '../records.js';
import { checkConsistency } from '../validation/check-kv.js';
import { checkAcquire, checkRelease, checkSpace } from '../validation/check-locks.js';
import { checkLeaseId, checkPositive, checkQueueName, checkText } from '../validation/field-checks.js';
import { idempotentWrite, leaseWrite, onConnection, optional, read, sessionWrite, type NoFields } from './operation.js';
import type { AcquireRequest, WireQueueSpace } from '../acquire-request.js';
import type { LeaseResult } from './leases.js';

type InQueue = { readonly space: WireQueueSpace; readonly name: string };

/** One period in which a lock was held. Times are the leader's wall clock, in ms since 1970. */
export type LockHold = WireQueueEntry & {
  /** Milliseconds since 1970. */
  readonly acquiredAtMs: number;
  /** This and `endReason` are null while the lock is still held. */
  readonly endedAtMs: number | null;
  readonly endReason: 'released' | 'forced' | 'expired' | 'revoked' | 'maxHoldMs' | null;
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

/** `remainingMs`: of the lease, as its leader knows at the grant. */
export type AcquireResult = { readonly revision: number; readonly fencingToken: number; readonly remainingMs: number };

/** An election is a lock in the space `elections`. */
export const LOCK_OPERATIONS = {
  /**
   * Answered when granted, refused, timed out or cancelled. Repeating it for the same lease finds the same queue entry.
   * `waitedFor` is also in the details of LOCK_HELD, LOCK_WAIT_TIMEOUT and CANCELLED.
   * A timed lock that had to wait is granted without `holdId`, and still depends on `lease`. Repeating the request starts its hold.
   */
  acquire: leaseWrite<AcquireRequest, AcquireResult & WaitedFor & { readonly holdId?: string }>(checkAcquire),
  /** `endReason` is for a lock's history, and needs cluster version 10. */
  release: leaseWrite<
    InQueue & { readonly lease: string; readonly caller?: string; readonly endReason?: 'maxHoldMs' },
    { readonly revision: number }
  >(checkRelease),
  forceRelease: sessionWrite<InQueue, { readonly revision: number; readonly released: boolean }>({
    space: checkSpace,
    name: checkQueueName,
  }),
  /** `blockersOf`: a lease. It asks for `waitedFor`: the holders that its plain entry has waited for, and the current ones. */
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
  /** `revision`: of the timed hold's start or last extension. LEASE_NOT_FOUND if it has ended. */
  holdInfo: read<
    { readonly id: string },
    LeaseResult & { readonly names: readonly string[]; readonly fencingToken: number }
  >({ id: checkLeaseId }),
  /** Ends a timed hold, or keeps one with this id from starting. */
  holdRelease: idempotentWrite<{ readonly id: string }, { readonly revision: number; readonly released: boolean }>({
    id: checkLeaseId,
  }),
  /**
   * Opens a watch under the request's id, replacing the connection's previous one of this timed hold. It gets `progress` for each
   * extension, and ends with LEASE_NOT_FOUND when the hold does. `revision` is as in `holdInfo`.
   */
  watchHold: onConnection<{ readonly id: string }, { readonly revision: number }>({ id: checkLeaseId }),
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
