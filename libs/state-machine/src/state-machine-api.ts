import type { Steps } from '@latchkey/scheduler/steps';
import type { KeyRange } from './mvcc/key-range.js';
import type { Key, LeaseId, Revision } from './ids.js';
import type { KeyRecord, PastRecord } from './mvcc/key-record.js';
import type { LeaseChange, PastRevisionEvents, QueueGrant, RevisionEvents } from './events.js';
import type { Outcome, Refusal } from './outcomes.js';
import type { QueueSpace } from './commands.js';
import type { Behaviour } from './migrations/behaviour-flags.js';
import type { ConfigHistoryReader } from './config/config-history.js';
import type { ConfigSchemasReader } from './config/config-schemas.js';
import type { LockTerms } from './locks/command-types.js';
import type { LockHistoryReader } from './locks/lock-history.js';
import type { InstancesReader } from './instances/instances.js';
import type { AuthReader } from './auth/auth-state.js';
import type { ReadersReader } from './rollouts/readers.js';
import type { RolloutsReader } from './rollouts/rollouts.js';
import type { SyncRecordsReader } from './sync/sync-records.js';

/** The position and timestamp of a log entry. */
export type EntryMeta = {
  readonly index: number;
  readonly term: number;
  /** Leader's wall clock, ms since 1970; shown to users, and decides whether a token has expired. */
  readonly proposedAtMs: number;
};

export type StateMachineOptions = {
  /** How many bytes of superseded values may stay in memory after a checkpoint has saved them. */
  readonly maxHotHistoryBytes?: number;
  /** See `beginApply`. By default a full frame of puts fits in one step. With 0 every entry pauses wherever it can. */
  readonly workPerStep?: number | undefined;
};

/** Everything one log entry did. */
export type ApplyResult = {
  /** One per command, in order. */
  readonly outcomes: readonly Outcome[];
  /** The same for each batch, if the entry has several. */
  readonly outcomesByBatch?: readonly (readonly Outcome[])[];
  /** One per transaction that wrote, in revision order. */
  readonly revisions: readonly RevisionEvents[];
  readonly grants: readonly QueueGrant[];
  /** Queue keys of holders that were removed by anything but their own session or the end of their lease. */
  readonly evictions?: readonly KeyRecord[];
  readonly leaseChanges: readonly LeaseChange[];
};

export type LeaseInfo = {
  readonly leaseId: LeaseId;
  readonly ttlMs: number;
  /** The remaining TTL at the last `leaseCheckpoint` since the last renewal. Null: the full TTL applies. */
  readonly remainingTtlMs: number | null;
  /** Set for the lease of a timed hold, which also ends when its lock is taken away. */
  readonly isHold?: true | undefined;
  readonly keys: readonly Key[];
};

export type QueueEntryInfo = {
  readonly leaseId: LeaseId;
  readonly record: KeyRecord;
  readonly holding: boolean;
  /** 0 for the front. */
  readonly position: number;
};

export type FoundEntry = { readonly holding: boolean; readonly record: KeyRecord };

export type QueueKeyDetails = {
  readonly caller: string | undefined;
  readonly terms: LockTerms;
  /** The lease of its timed hold, once that has started. */
  readonly holdId: LeaseId | null;
  readonly fencingToken: Revision;
  /** Null while it waits, and for most keys that were granted when they were written. */
  readonly grantedAtMs: number | null;
};

export type TimedHoldInfo = {
  readonly names: readonly string[];
  readonly fencingToken: Revision;
  /** Of its start or last extension. */
  readonly revision: Revision;
};

export type RangeQuery = {
  readonly range: KeyRange;
  /** 0 = no limit. */
  readonly limit: number;
  /** null = now. */
  readonly revision: Revision | null;
  readonly keysOnly: boolean;
};

type RangeOf<Version> = { readonly records: readonly Version[]; readonly count: number; readonly more: boolean };

/** A read of events stops at the end of the revision in which it reaches either limit. */
export type EventLimits = { readonly maxRevisions: number; readonly maxEvents: number };

/** The first `limit` names above `after`. */
export type NamePage = { readonly after: string | null; readonly limit: number };

export type RangeResult = RangeOf<KeyRecord>;
export type PastRangeResult = RangeOf<PastRecord>;

/**
 * Read access to one node's applied state. Reads are synchronous and return immutable records without copying them. A
 * past record may be cold, which means that its value is only in the checkpoint. A current record is never cold.
 */
export interface StateReader {
  /** Index of the last entry applied, with or without a command. 0: the node has no state yet, not even a stale one. */
  readonly lastApplied: number;
  readonly revision: Revision;
  /** The oldest readable revision. Events are available only after it. 0 before the first compaction. */
  readonly compactRevision: Revision;
  /** The revision as it was `count` writes ago; 0 or less if there were fewer. A jump is no write. */
  revisionAgo(count: number): number;
  /** Total size of the superseded values that are still in memory, excluding those too short to evict. */
  readonly hotHistoryBytes: number;
  /** The current and past versions that a restart would load, and the size of their keys and values. */
  readonly retained: { readonly versionCount: number; readonly byteCount: number };
  /** The behaviour that every member supports, and under which nodes propose. */
  readonly clusterVersion: Behaviour;
  /** Revisions are comparable only under one history id. Null before cluster version 5, and briefly after a restore. */
  readonly historyId: string | null;
  /** 0: unlimited. */
  readonly quotaBytes: number;
  /** The size that the quota limits. */
  readonly dataBytes: number;
  readonly keyCount: number;
  readonly leaseCount: number;
  /** 16 hex digits; equal on all nodes that have applied the same entries. */
  readonly stateHash: string;
  readonly configHistory: ConfigHistoryReader;
  readonly configSchemas: ConfigSchemasReader;
  readonly syncRecords: SyncRecordsReader;
  readonly instances: InstancesReader;
  readonly readers: ReadersReader;
  readonly rollouts: RolloutsReader;
  readonly auth: AuthReader;
  readonly lockHistory: LockHistoryReader;
  get(key: Key): KeyRecord | null;
  /** Refused as COMPACTED or FUTURE_REVISION when `revision` cannot be read. */
  getAt(key: Key, revision: Revision): PastRecord | null | Refusal;
  /** A read of the current state is never refused, and returns no cold records. */
  range(query: RangeQuery & { readonly revision: null }): RangeResult;
  range(query: RangeQuery): PastRangeResult | Refusal;
  /** As `range`, in steps. Also refused as COMPACTED if the revision is compacted between two steps. */
  rangeSteps(query: RangeQuery & { readonly revision: Revision }): Steps<PastRangeResult | Refusal>;
  /** Whether this version can still be read, at some revision. */
  isReadable(version: Pick<PastRecord, 'key' | 'modRevision'>): boolean;
  /** Every version of `key` still held, oldest first; `null` values mark deletions. */
  history(key: Key): readonly { readonly revision: Revision; readonly record: PastRecord | null }[];
  /**
   * The events of up to `maxRevisions` revisions from `fromRevision` on (inclusive), in order, each with the key's
   * previous record. Empty if `fromRevision` is in the future. Refused as COMPACTED if `fromRevision` is at or below
   * `compactRevision`: a client that read a range at the compacted revision resumes from the next one.
   */
  eventsFrom(fromRevision: Revision, maxRevisions: number): readonly PastRevisionEvents[] | Refusal;
  /** As `eventsFrom`, in steps. Also refused as COMPACTED if `fromRevision` is compacted between two steps. */
  eventSteps(fromRevision: Revision, limits: EventLimits): Steps<readonly PastRevisionEvents[] | Refusal>;
  lease(leaseId: LeaseId): LeaseInfo | null;
  /**
   * The keys attached to a live lease, in an order that differs between nodes. The result is usually not a copy, so
   * later entries change it.
   */
  leaseKeys(leaseId: LeaseId): ReadonlySet<Key> | readonly Key[] | null;
  /** All live leases, in an order that may differ between nodes. */
  leases(): IterableIterator<LeaseInfo>;
  /** In order, the holder first; empty when nobody holds or waits. */
  queue(space: QueueSpace, name: string, limit?: number): readonly QueueEntryInfo[];
  /** The number of holders and waiters. O(1). */
  queueLength(space: QueueSpace, name: string): number;
  /** The entry of one lease in a queue, O(1) for holders. */
  queueEntry(space: QueueSpace, name: string, leaseId: LeaseId, caller?: string): FoundEntry | null;
  /** Null if the key is not in a queue. */
  queueKeyDetails(key: string): QueueKeyDetails | null;
  /** Null unless the lease is that of a timed hold. */
  timedHold(holdId: LeaseId): TimedHoldInfo | null;
  /** Names of the queues that are not empty and begin with `prefix`, in key order. */
  queueNames(space: QueueSpace, prefix: string, page?: NamePage): readonly string[];
}
