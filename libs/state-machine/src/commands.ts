import type { Key, LeaseId, Revision } from './ids.js';
import type { KeyRange } from './mvcc/key-range.js';
import type { ConfigChangeCommand, ConfigCommand, SchemaVerdict } from './config/command-types.js';
import type { LockCommand } from './locks/command-types.js';
import type { InstanceRegisterCommand } from './instances/instance.js';
import type { AuthCommand } from './auth/command-types.js';
import type { RolloutCommand, StartCommand } from './rollouts/command-types.js';
import type { SyncCommitCommand, SyncPlanCommand, SyncStepCommand } from './sync/command-types.js';

/** Key prefixes whose lease-bound keys form queues: `locks/<name>/<lease id>`, `elections/<name>/<lease id>`. */
export type QueueSpace = 'locks' | 'elections';

export type PutOperation = {
  readonly type: 'put';
  readonly key: Key;
  readonly value: Uint8Array;
  /** The key is deleted when this lease ends. Null detaches the key from its lease. */
  readonly leaseId: LeaseId | null;
  /** The put is refused unless the key has this modRevision. 0: the key must not exist. Null: no condition. */
  readonly expectedModRevision: Revision | null;
  /** Include the key's previous record in the outcome. */
  readonly wantPrevious: boolean;
  /** These two keep the key's current value or lease. Refused as KEY_NOT_FOUND if the key does not exist. */
  readonly keepValue: boolean;
  readonly keepLease: boolean;
};

export type DeleteOperation = {
  readonly type: 'delete';
  readonly range: KeyRange;
  /** Only with a single-key range. */
  readonly expectedModRevision: Revision | null;
  readonly wantPrevious: boolean;
};

export type RangeOperation = {
  readonly type: 'range';
  readonly range: KeyRange;
  readonly limit: number;
  readonly keysOnly: boolean;
};

/**
 * A condition of a transaction (etcd: Compare). It must hold for every key in the range; see `holds` for a range
 * without keys.
 */
export type Comparison = {
  readonly range: KeyRange;
  readonly result: 'equal' | 'notEqual' | 'greater' | 'less';
} & (
  | { readonly target: 'version' | 'createRevision' | 'modRevision'; readonly operand: number }
  | { readonly target: 'value'; readonly operand: Uint8Array }
  | { readonly target: 'lease'; readonly operand: LeaseId | null }
);

export type TransactionOperation = {
  readonly type: 'transaction';
  readonly comparisons: readonly Comparison[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
};

/** An operation that a transaction may contain. */
export type Operation = PutOperation | DeleteOperation | RangeOperation | TransactionOperation;

/** Commands that list settings to write, now or at the end of a roll-out. */
export type ChangeCommand = ConfigChangeCommand | StartCommand | SyncCommitCommand | SyncStepCommand | SyncPlanCommand;

export const isChangeCommand = (command: Command | Operation | undefined): command is ChangeCommand =>
  command?.type === 'configChange' ||
  command?.type === 'rolloutStart' ||
  command?.type === 'checkStart' ||
  command?.type === 'syncCommit' ||
  command?.type === 'syncStep' ||
  command?.type === 'syncPlan';

export type ValueCommand = PutOperation | TransactionOperation | ChangeCommand;

/**
 * A write with the result of validating it. Refused as SCHEMA_CHANGED if the schemas are no longer those it was checked
 * against.
 */
type SchemaCheckedCommand = {
  readonly type: 'schemaChecked';
  readonly schemaRevision: number;
  readonly verdict: SchemaVerdict;
  readonly command: ValueCommand;
};

/** A request to change the replicated state. Each type has its `CommandDefinition` in `<feature>/commands.ts`. */
export type Command =
  | PutOperation
  | DeleteOperation
  | TransactionOperation
  | ConfigCommand
  | SchemaCheckedCommand
  | LockCommand
  | AuthCommand
  | InstanceRegisterCommand
  | RolloutCommand
  | SyncCommitCommand
  | SyncStepCommand
  | SyncPlanCommand
  /**
   * Refused as LEASE_EXISTS if the id is in use or ended recently. A client that retries its own grant learns from this
   * that the first attempt succeeded, provided that the lease is still live.
   */
  | { readonly type: 'leaseGrant'; readonly leaseId: LeaseId; readonly ttlMs: number }
  | { readonly type: 'leaseRevoke'; readonly leaseId: LeaseId }
  /**
   * The leader of `lessorTerm` saw the lease expire. Has no effect if the log entry has another term, because a new
   * leader restarts the countdown (FAILURE-MODES 39).
   */
  | { readonly type: 'leaseExpire'; readonly leaseId: LeaseId; readonly lessorTerm: number }
  /**
   * Records the remaining TTL. A later leader counts down from it, so that leader changes cannot extend a lease
   * indefinitely (FAILURE-MODES 40).
   */
  | {
      readonly type: 'leaseCheckpoint';
      readonly leaseId: LeaseId;
      readonly remainingTtlMs: number;
      readonly lessorTerm: number;
    }
  /** Clears a checkpoint; must be applied before a renewal of a checkpointed lease is acknowledged. */
  | { readonly type: 'leaseRenew'; readonly leaseId: LeaseId }
  /**
   * Starts the lease's time again, with a new TTL unless that is null. With `unchangedSince`, the lease must be that of a
   * timed hold that was not extended after this revision, so that a delayed copy cannot undo a later extension.
   */
  | {
      readonly type: 'leaseRetime';
      readonly leaseId: LeaseId;
      readonly ttlMs: number | null;
      readonly unchangedSince: number | null;
    }
  /**
   * Adds the lease to the queue, or reports its existing entry and changes nothing. If `wait` is false and another
   * entry holds the lock, the outcome names that holder and nothing is written, even if this lease is already waiting.
   * `name` is a non-empty byte string, like a `Key`.
   */
  | {
      readonly type: 'queueEnter';
      readonly space: QueueSpace;
      readonly name: string;
      readonly leaseId: LeaseId;
      readonly wait: boolean;
      /** Lock: owner metadata as JSON text bytes `{mode, owner}`. Election: the proclaimed value. */
      readonly value: Uint8Array;
    }
  /** Removes the lease's queue entry. With `onlyIfWaiting`, an entry that already holds the lock is kept. */
  | {
      readonly type: 'queueLeave';
      readonly space: QueueSpace;
      readonly name: string;
      readonly leaseId: LeaseId;
      readonly onlyIfWaiting: boolean;
    }
  /** Removes all holders. */
  | { readonly type: 'queueEvict'; readonly space: QueueSpace; readonly name: string }
  /** Raises the cluster version, which never goes down, and sets the quota (0: unlimited). Proposed by the leader. */
  | { readonly type: 'clusterUpdate'; readonly version: number; readonly quotaBytes: number }
  /** Raises the revision, and so all later fencing tokens, without a write. Does nothing if it has been reached. */
  | { readonly type: 'revisionJump'; readonly to: Revision }
  /** Forget history below `revision`; the versions that are current at it stay readable. */
  | { readonly type: 'compact'; readonly revision: Revision };

export type CommandOf<Type extends Command['type']> = Extract<Command, { readonly type: Type }>;

/** Who sent a command. `credential` needs cluster version 5. */
export type CommandOrigin = RetryIdentity & { readonly credential?: string };

/** How a repeated command is recognised, for exactly-once effect. */
type RetryIdentity =
  /** The batch is not deduplicated. */
  | { readonly type: 'none' }
  /**
   * Command i of the batch has the session's sequence `sequences[i]`. Outcomes up to and including
   * `acknowledgedThrough` have reached the client and need not be kept.
   */
  | {
      readonly type: 'session';
      readonly leaseId: LeaseId;
      readonly acknowledgedThrough: number;
      readonly sequences: readonly number[];
      /** Command i runs only if the sequence `follows[i]` has had its outcome; 0 for none. Needs cluster version 10. */
      readonly follows?: readonly number[] | undefined;
    }
  /** A key chosen by an HTTP client; the batch has exactly one command. */
  | { readonly type: 'idempotencyKey'; readonly idempotencyKey: string };

/** The payload of one log entry. The commands are applied in order, and each succeeds or is refused on its own. */
export type CommandBatch = { readonly origin: CommandOrigin; readonly commands: readonly Command[] };
