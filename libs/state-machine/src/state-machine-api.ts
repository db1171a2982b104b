import type { KeyRange } from './mvcc/key-range.js';
import type { Key, LeaseId, Revision } from './ids.js';
import type { KeyRecord, PastRecord } from './mvcc/key-record.js';
import type { LeaseChange, PastRevisionEvents, QueueGrant, RevisionEvents } from './events.js';
import type { Outcome, Refusal } from './outcomes.js';
import type { QueueSpace } from './commands.js';
import type { Behaviour } from './behaviour-flags.js';
import type { ConfigHistoryReader } from './config/config-history.js';
import type { ConfigSchemasReader } from './config/config-schemas.js';
import type { LockTerms } from './locks/command-types.js';
import type { LockHistoryReader } from './locks/lock-history.js';
import type { InstancesReader } from './instances/instances.js';
import type { AuthReader } from './auth/auth-state.js';
import type { ReadersReader } from './rollouts/readers.js';
import type { RolloutsReader } from './rollouts/rollouts.js';

/** Everything one log entry did. */
export type ApplyResult = {
  /** One per command of the batch, in order. */
  readonly outcomes: readonly Outcome[];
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
  /** Set by the last checkpoint since the last renewal; null = a full TTL is to be counted. */
  readonly remainingTtlMs: number | null;
  readonly keys: readonly Key[];
};

export type QueueEntryInfo = {
  readonly leaseId: LeaseId;
  readonly record: KeyRecord;
  readonly holding: boolean;
  /** 0 for the front. */
  readonly position: number;
};

export type QueueKeyDetails = {
  readonly caller: string | undefined;
  readonly terms: LockTerms;
  readonly fencingToken: Revision;
  /** Null while it waits, and for most keys that were granted when they were written. */
  readonly grantedAtMs: number | null;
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

/** A long read that does a little with each `next`. Entries may be applied between two steps. */
export type ReadSteps<Result> = Generator<void, Result, void>;

/** No further revision is begun once either is reached. */
export type EventLimits = { readonly maxRevisions: number; readonly maxEvents: number };

/** The first `limit` names above `after`. */
export type NamePage = { readonly after: string | null; readonly limit: number };

export type RangeResult = RangeOf<KeyRecord>;
export type PastRangeResult = RangeOf<PastRecord>;

/**
 * Reads of one node's applied state. All synchronous, nothing is copied: records are immutable. Records of the past may be
 * cold: the value is in the checkpoint only. What is current never is.
 */
export interface StateReader {
  /** Index of the last entry applied or advanced over; 0 = none: there is no state yet, not even an old one. */
  readonly lastApplied: number;
  readonly revision: Revision;
  /** Reads below it, and events up to and including it, are gone; reads at it are answered. 0 before the first compaction. */
  readonly compactRevision: Revision;
  /** Bytes of values that are in memory though their versions are not current; short values do not count. */
  readonly hotHistoryBytes: number;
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
  readonly instances: InstancesReader;
  readonly readers: ReadersReader;
  readonly rollouts: RolloutsReader;
  readonly auth: AuthReader;
  readonly lockHistory: LockHistoryReader;
  get(key: Key): KeyRecord | null;
  /** Refused as COMPACTED or FUTURE_REVISION when `revision` cannot be read. */
  getAt(key: Key, revision: Revision): PastRecord | null | Refusal;
  /** Now: is never refused, and every record has its value. */
  range(query: RangeQuery & { readonly revision: null }): RangeResult;
  range(query: RangeQuery): PastRangeResult | Refusal;
  /** As `range`. Refused as COMPACTED also if that happens between two steps. */
  rangeSteps(query: RangeQuery & { readonly revision: Revision }): ReadSteps<PastRangeResult | Refusal>;
  /** Whether this version can still be read, at some revision. */
  isReadable(version: Pick<PastRecord, 'key' | 'modRevision'>): boolean;
  /** Every version of `key` still held, oldest first; `null` values mark deletions. */
  history(key: Key): readonly { readonly revision: Revision; readonly record: PastRecord | null }[];
  /**
   * Events from `fromRevision` on (inclusive), at most `maxRevisions` revisions of them, in order, each with what was
   * there before; none yet when `fromRevision` is above the current revision. COMPACTED when `fromRevision` is at or
   * below `compactRevision`: whoever read a range at the compacted revision goes on from the one after it.
   */
  eventsFrom(fromRevision: Revision, maxRevisions: number): readonly PastRevisionEvents[] | Refusal;
  /** As `eventsFrom`. Refused as COMPACTED also if that happens between two steps. */
  eventSteps(fromRevision: Revision, limits: EventLimits): ReadSteps<readonly PastRevisionEvents[] | Refusal>;
  lease(leaseId: LeaseId): LeaseInfo | null;
  /** The keys of a living lease, not sorted and mostly not copied: they change with the state, and their order differs between nodes. */
  leaseKeys(leaseId: LeaseId): ReadonlySet<Key> | readonly Key[] | null;
  /** In no order that means anything: it may differ between nodes. */
  leases(): IterableIterator<LeaseInfo>;
  /** In order, the holder first; empty when nobody holds or waits. */
  queue(space: QueueSpace, name: string, limit?: number): readonly QueueEntryInfo[];
  /** How many hold or wait; O(1). */
  queueLength(space: QueueSpace, name: string): number;
  /** The entry of one lease in a queue, O(1) for holders. */
  queueEntry(
    space: QueueSpace,
    name: string,
    leaseId: LeaseId,
    caller?: string,
  ): { readonly holding: boolean; readonly record: KeyRecord } | null;
  /** Null for a key that stands in no queue. */
  queueKeyDetails(key: string): QueueKeyDetails | null;
  /** Names of the queues that are not empty and begin with `prefix`, in key order. */
  queueNames(space: QueueSpace, prefix: string, page?: NamePage): readonly string[];
}
