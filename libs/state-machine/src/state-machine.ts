import { emptyState, type ApplyContext, type ReplicatedState } from './apply/apply-context.js';
import { CURRENT_BEHAVIOUR, type Behaviour } from './behaviour-flags.js';
import { MalformedCommandBatch } from './codec/byte-source.js';
import { behaviourOf, decodeCommandBatch } from './codec/command-batch-codec.js';
import type { CommandBatch, QueueSpace } from './commands.js';
import type { PastRevisionEvents } from './events.js';
import { executeBatch } from './apply/exactly-once.js';
import { revision, type Key, type LeaseId, type Revision } from './ids.js';
import { invariant } from './invariant.js';
import { isTombstone } from './mvcc/key-history.js';
import type { KeyRecord, PastRecord } from './mvcc/key-record.js';
import type { Refusal } from './outcomes.js';
import { refusal } from './refusal.js';
import { takeStateChanges } from './checkpoint/state-changes.js';
import type {
  ApplyResult,
  LeaseInfo,
  PastRangeResult,
  QueueEntry,
  QueueKeyDetails,
  RangeQuery,
  RangeResult,
  StateReader,
} from './state-machine-api.js';
import { StateRestore } from './checkpoint/state-restore.js';
import type { StateChanges } from './rows/state-rows.js';
import { dataBytes } from './cluster/quota.js';
import type { ConfigHistoryReader } from './config/config-history.js';
import type { ConfigSchemasReader } from './config/config-schemas.js';
import type { LockHistoryReader } from './locks/lock-history.js';
import { termsOf } from './locks/queue.js';
import type { AuthReader } from './auth/auth-state.js';

/** Where an entry stands in the log. */
export type EntryMeta = {
  readonly index: number;
  readonly term: number;
  /** Leader's wall clock, ms since 1970; shown to users, and decides whether a token has expired. */
  readonly proposedAtMs: number;
};

export type StateMachineOptions = {
  /** Values of versions that are not current, to be kept in memory though a checkpoint has them. */
  readonly maxHotHistoryBytes?: number;
};

/**
 * The replicated state of one node: keys with their history, leases, lock and election queues, and the answers kept for
 * exactly-once. Deterministic: the same entries give the same state, outcomes, events and `stateHash` on every node.
 * Never throws for what a client sent; a throw is a bug and the node must stop.
 */
export class StateMachine implements StateReader {
  #state: ReplicatedState;
  #lastApplied = 0;
  #lastTerm = 0;
  /** Where the changes were taken that are not known to be saved. */
  #takenAt: number | null = null;
  /** An entry was applied since the last `tidy`. */
  #isUntidy = false;

  constructor({ maxHotHistoryBytes }: StateMachineOptions = {}) {
    this.#state = emptyState(maxHotHistoryBytes);
  }

  get lastApplied(): number {
    return this.#lastApplied;
  }

  /**
   * The rows of `state-rows.ts` that are new, different or gone since the last call or the restore; the first call gives
   * all rows there are. Captured now, at a cost that grows with the changes only; encoded page by page when gone through,
   * any number of times, with the same rows.
   * What changes until the next call is noted only where it cannot be found later, and holds at most one reference per
   * key and per row that was given out: nothing piles up when this is never called again.
   */
  takeChanges(): StateChanges {
    this.tidy();
    this.#takenAt = this.#lastApplied;
    return takeStateChanges(this.#state, { index: this.#lastApplied, term: this.#lastTerm });
  }

  /** The changes that were taken after the entry at `index` are durable: readers find cold records in the rows from now on. */
  changesSaved(index: number): void {
    if (index !== this.#takenAt) return;
    this.#takenAt = null;
    this.#state.keySpace.changesSaved();
  }

  /**
   * Begins to build another state from all of its rows. This one stays as it is, also when that fails, until `finish`
   * puts the other in its place; then `apply` goes on from there and `takeChanges` counts from there. The rows must be
   * where cold records are read from.
   */
  beginRestore(): StateRestore {
    return new StateRestore(this.#state, ({ state, position }) => {
      this.#state = state;
      this.#takenAt = null;
      this.#isUntidy = false;
      this.#lastApplied = position.index;
      this.#lastTerm = position.term;
    });
  }

  /**
   * Applies one committed entry. Bytes that are no batch have the one outcome MALFORMED.
   * @throws StateInvariantViolation when the entry does not directly follow the last one.
   */
  apply(entry: EntryMeta & { readonly command: Uint8Array }): ApplyResult {
    const batch = decodeOrNull(entry.command);
    const result = this.applyBatch(batch, entry, batch === null ? CURRENT_BEHAVIOUR : behaviourOf(entry.command));
    this.#state.keySpace.entryApplied(entry.command);
    return result;
  }

  /** `apply` for a batch at hand, as in tests; null stands for bytes that are no batch. */
  applyBatch(
    batch: CommandBatch | null,
    { index, term, proposedAtMs }: EntryMeta,
    behaviour: Behaviour = CURRENT_BEHAVIOUR,
  ): ApplyResult {
    this.tidy();
    this.advance(index, term);
    const { auth } = this.#state;
    const credential = batch?.origin.credential ?? '';
    const context: ApplyContext = {
      state: this.#state,
      behaviour: this.#state.cluster.behaviourFor(behaviour),
      term,
      proposedAtMs,
      revisions: [],
      grants: [],
      evictions: [],
      session: batch?.origin.type === 'session' ? batch.origin.leaseId : null,
      leaseChanges: [],
      credential,
      actor: auth.isEnabled ? auth.actor(credential, proposedAtMs) : null,
    };
    const outcomes = batch === null ? [refusal('MALFORMED')] : executeBatch(context, batch);
    this.#isUntidy = true;
    const { revisions, grants, leaseChanges, evictions } = context;
    if (evictions.length > 0) return { outcomes, revisions, grants, leaseChanges, evictions };
    return { outcomes, revisions, grants, leaseChanges };
  }

  /**
   * Frees some of what is compacted. No outcome depends on it, and it takes nearly as long as the entry itself, so whoever waits for
   * that entry should have his answer first. What is not called for is done before the next entry.
   */
  tidy(): void {
    if (!this.#isUntidy) return;
    this.#isUntidy = false;
    this.#state.keySpace.sweep();
  }

  /** Frees a few milliseconds' worth of compacted history while no entries arrive. Returns false if there was none. */
  reclaim(): boolean {
    return this.#state.keySpace.reclaim();
  }

  /** Whether the next checkpoint would delete rows of compacted history. */
  get hasObsoleteRows(): boolean {
    return this.#state.keySpace.hasObsoleteRows;
  }

  /**
   * Passes an entry without a command.
   * @throws StateInvariantViolation when it does not directly follow the last one.
   */
  advance(index: number, term: number): void {
    invariant(index === this.#lastApplied + 1, `entry ${index} applied after ${this.#lastApplied}`);
    this.#lastApplied = index;
    this.#lastTerm = term;
    this.#state.hash.mixNumber(index);
    this.#state.hash.mixNumber(term);
  }

  get revision(): Revision {
    return this.#state.keySpace.revision;
  }

  get compactRevision(): Revision {
    return this.#state.keySpace.readableFrom;
  }

  get hotHistoryBytes(): number {
    return this.#state.keySpace.hotHistory.hotBytes;
  }

  get historyId(): string | null {
    return this.#state.cluster.historyId;
  }

  get clusterVersion(): Behaviour {
    return this.#state.cluster.version;
  }

  get quotaBytes(): number {
    return this.#state.cluster.quotaBytes;
  }

  get dataBytes(): number {
    return dataBytes(this.#state);
  }

  get leaseCount(): number {
    return this.#state.leases.size;
  }

  get keyCount(): number {
    return this.#state.keySpace.liveCount({ start: '', end: null });
  }

  get stateHash(): string {
    return this.#state.hash.digest();
  }

  get configHistory(): ConfigHistoryReader {
    return this.#state.configHistory;
  }

  get configSchemas(): ConfigSchemasReader {
    return this.#state.configSchemas;
  }

  get auth(): AuthReader {
    return this.#state.auth;
  }

  get lockHistory(): LockHistoryReader {
    return this.#state.lockHistory;
  }

  get(key: Key): KeyRecord | null {
    return this.#state.keySpace.get(key);
  }

  getAt(key: Key, revision: Revision): PastRecord | null | Refusal {
    return this.#state.keySpace.getAt(key, revision);
  }

  range(query: RangeQuery & { readonly revision: null }): RangeResult;
  range(query: RangeQuery): PastRangeResult | Refusal;
  range(query: RangeQuery): PastRangeResult | Refusal {
    return this.#state.keySpace.range(query);
  }

  isReadable({ key, modRevision }: Pick<PastRecord, 'key' | 'modRevision'>): boolean {
    const { keySpace } = this.#state;
    const seenFrom = revision(Math.max(modRevision, keySpace.readableFrom));
    return keySpace.recordAt(key, seenFrom)?.modRevision === modRevision;
  }

  history(key: Key): readonly { readonly revision: Revision; readonly record: PastRecord | null }[] {
    const versions = this.#state.keySpace.history(key);
    return versions.map((version) => ({
      revision: version.modRevision,
      record: isTombstone(version) ? null : version,
    }));
  }

  eventsFrom(fromRevision: Revision, maxRevisions: number): readonly PastRevisionEvents[] | Refusal {
    return this.#state.keySpace.eventsFrom(fromRevision, maxRevisions);
  }

  lease(leaseId: LeaseId): LeaseInfo | null {
    return this.#state.leases.get(leaseId);
  }

  leases(): IterableIterator<LeaseInfo> {
    return this.#state.leases.all();
  }

  queue(space: QueueSpace, name: string): readonly QueueEntry[] {
    const entries: QueueEntry[] = [];
    for (const { place, record, holding } of this.#state.queues.queue(space, name)?.members() ?? []) {
      entries.push({ leaseId: place.leaseId, record, holding, position: entries.length });
    }
    return entries;
  }

  queueLength(space: QueueSpace, name: string): number {
    return this.#state.queues.queue(space, name)?.size ?? 0;
  }

  queueEntry(
    space: QueueSpace,
    name: string,
    leaseId: LeaseId,
    caller?: string,
  ): { readonly holding: boolean; readonly record: KeyRecord } | null {
    const member = this.#state.queues.find({ space, name, leaseId, caller });
    return member === null ? null : { holding: member.holding, record: member.record };
  }

  queueKeyDetails(key: string): QueueKeyDetails | null {
    const member = this.#state.queues.member(key);
    if (member === null) return null;
    return {
      caller: member.place.caller,
      terms: termsOf(member),
      fencingToken: member.record.createRevision,
      grantedAtMs: member.granted?.atMs ?? null,
    };
  }

  queueNames(space: QueueSpace, prefix: string): readonly string[] {
    return this.#state.queues.names(space, prefix);
  }
}

function decodeOrNull(command: Uint8Array): CommandBatch | null {
  try {
    return decodeCommandBatch(command);
  } catch (error) {
    if (error instanceof MalformedCommandBatch) return null;
    throw error;
  }
}
