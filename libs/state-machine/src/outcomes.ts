import type { Key, LeaseId, Revision } from './ids.js';
import type { KeyRecord } from './mvcc/key-record.js';

/** Why a command changed nothing. Part of the replicated state (cached for retries): never renamed. */
export type RefusalCode =
  | 'REVISION_MISMATCH'
  | 'KEY_NOT_FOUND'
  | 'LEASE_NOT_FOUND'
  | 'LEASE_EXISTS'
  | 'LOCK_NOT_HELD'
  | 'COMPACTED'
  | 'FUTURE_REVISION'
  /** A transaction writes one key twice (etcd: DuplicateKey), or enters one queue twice. */
  | 'DUPLICATE_KEY'
  | 'TOO_LARGE'
  | 'TOO_MANY'
  /** The data has reached the quota, and the command would grow it. */
  | 'QUOTA_EXCEEDED'
  /** The session's lease has ended: whether an earlier attempt took effect is no longer known. */
  | 'SESSION_NOT_FOUND'
  /** The client has already acknowledged the outcome of this sequence number. This is a bug in the client. */
  | 'SEQUENCE_ACKNOWLEDGED'
  /**
   * Returned to a retry: an earlier attempt was executed, but its outcome was evicted from the cache to save memory.
   */
  | 'ANSWER_FORGOTTEN'
  /** The command that this one follows has had no outcome yet. */
  | 'OUT_OF_TURN'
  /** The idempotency key was used before, for another command. */
  | 'IDEMPOTENCY_KEY_REUSED'
  /** A lease's TTL outside MIN_LEASE_TTL_MS..MAX_LEASE_TTL_MS. */
  | 'INVALID_TTL'
  /**
   * The key was detached from its lease and so left its queue. It cannot come back under its old `createRevision`,
   * which would overtake every entry added since: delete it and enter again.
   */
  | 'QUEUE_PLACE_LOST'
  /** The semaphore is in use with the permit count in `revisionDetail`. */
  | 'PERMITS_MISMATCH'
  /** The caller holds or awaits the lock through a different request. */
  | 'LOCK_TERMS_DIFFER'
  | 'SCHEMA_VIOLATION'
  /** The node validated the write against schemas that are no longer current. */
  | 'SCHEMA_CHANGED'
  /** The node computed the command from a state that has changed since. */
  | 'BASIS_CHANGED'
  | 'READERS_FULL'
  /** These five refuse the start of a roll-out or plan. For ROLLOUT_RUNNING, `revisionDetail` is that roll-out's id. */
  | 'ROLLOUT_RUNNING'
  | 'ROLLOUTS_FULL'
  | 'PLANS_FULL'
  | 'NO_INSTANCES'
  | 'NO_LABELLED_INSTANCES'
  /** These four refuse an operator's promotion or abort. */
  | 'ROLLOUT_NOT_FOUND'
  | 'ROLLOUT_UNCHECKED'
  | 'ROLLOUT_PROMOTED'
  | 'ROLLOUT_ABORTED'
  | 'UNAUTHENTICATED'
  | 'PERMISSION_DENIED'
  /** These four refuse a change of roles or credentials. */
  | 'AUTH_NOT_FOUND'
  | 'AUTH_EXISTS'
  | 'AUTH_FULL'
  | 'LAST_ADMIN'
  /** The batch could not be decoded (then it has this one outcome), or a command contradicts itself. */
  | 'MALFORMED';

export type Refusal = {
  readonly type: 'refused';
  readonly code: RefusalCode;
  /**
   * The current modRevision for REVISION_MISMATCH (0: the key is absent), the compacted revision for COMPACTED, and so
   * on. Null if the code has no detail.
   */
  readonly revisionDetail: Revision | null;
};

export type RangeOutcome = {
  readonly type: 'range';
  readonly revision: Revision;
  readonly records: readonly KeyRecord[];
  /** The number of keys in the range, regardless of the limit. */
  readonly count: number;
  readonly more: boolean;
};

export type PutOutcome = { readonly type: 'put'; readonly revision: Revision; readonly previous: KeyRecord | null };

export type DeleteOutcome = {
  readonly type: 'deleted';
  readonly revision: Revision;
  readonly deletedCount: number;
  readonly previous: readonly KeyRecord[];
};

export type TransactionOutcome = {
  readonly type: 'transaction';
  readonly revision: Revision;
  readonly succeeded: boolean;
  readonly responses: readonly OperationOutcome[];
};

export type OperationOutcome = PutOutcome | DeleteOutcome | RangeOutcome | TransactionOutcome;

export type QueueHolder = { readonly key: Key; readonly leaseId: LeaseId; readonly record: KeyRecord };

/** The result of a command. `revision` is the store's revision after the command, whether or not it wrote. */
export type Outcome =
  | PutOutcome
  | DeleteOutcome
  | TransactionOutcome
  | { readonly type: 'leaseGranted'; readonly revision: Revision; readonly leaseId: LeaseId; readonly ttlMs: number }
  | {
      readonly type: 'leaseEnded';
      readonly revision: Revision;
      readonly leaseId: LeaseId;
      readonly deletedCount: number;
    }
  /**
   * The outcome of `leaseCheckpoint`, `leaseRenew`, `instanceRegister` and a stale `leaseExpire`. `changed` is false if
   * the command had no effect.
   */
  | { readonly type: 'leaseUpdated'; readonly revision: Revision; readonly changed: boolean }
  | { readonly type: 'acquired'; readonly revision: Revision; readonly fencingToken: Revision }
  | {
      readonly type: 'queued';
      readonly revision: Revision;
      readonly createRevision: Revision;
      readonly position: number;
    }
  | { readonly type: 'held'; readonly revision: Revision; readonly holder: QueueHolder }
  /**
   * `left` is false if the lease was not in the queue, or if `onlyIfWaiting` was set and the lease holds the lock.
   * `fencingToken` is set only in the second case.
   */
  | {
      readonly type: 'queueLeft';
      readonly revision: Revision;
      readonly left: boolean;
      readonly fencingToken: Revision | null;
    }
  /** Nothing was written: waiting would have closed a cycle through these locks. */
  | { readonly type: 'deadlock'; readonly revision: Revision; readonly cycle: readonly string[] }
  | { readonly type: 'evicted'; readonly revision: Revision; readonly holder: QueueHolder | null }
  | { readonly type: 'compacted'; readonly revision: Revision; readonly compactRevision: Revision }
  | { readonly type: 'clusterUpdated'; readonly revision: Revision }
  /** `count` is the number of settings, versions or schemas that the command changed. */
  | { readonly type: 'configChanged'; readonly revision: Revision; readonly count: number }
  /** `id` is 0 if the command concerned no roll-out. */
  | { readonly type: 'rolloutChanged'; readonly revision: Revision; readonly id: number }
  | Refusal;
