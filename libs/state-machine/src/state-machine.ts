import { WORK_PER_STEP, type Steps } from '@latchkey/scheduler/steps';
import { emptyState, type ReplicatedState } from './apply/apply-context.js';
import { CURRENT_BEHAVIOUR, type Behaviour } from './migrations/behaviour-flags.js';
import { behaviourOf } from './migrations/entry-behaviour.js';
import { decodeEntry, type EntryBatches } from './codec/batch-group.js';
import type { CommandBatch, QueueSpace } from './commands.js';
import type { PastRevisionEvents } from './events.js';
import { revision, type Key, type LeaseId, type Revision } from './ids.js';
import { invariant } from './invariant.js';
import { isTombstone } from './mvcc/key-history.js';
import { eventSteps, rangeSteps } from './mvcc/past-reads.js';
import type { KeyRecord, PastRecord } from './mvcc/key-record.js';
import type { Refusal } from './outcomes.js';
import { takeStateChanges } from './checkpoint/state-changes.js';
import type {
  ApplyResult,
  EntryMeta,
  LeaseInfo,
  EventLimits,
  NamePage,
  PastRangeResult,
  QueueEntryInfo,
  QueueKeyDetails,
  FoundEntry,
  RangeQuery,
  RangeResult,
  StateMachineOptions,
  StateReader,
} from './state-machine-api.js';
import { StateRestore } from './checkpoint/state-restore.js';
import type { StateChanges } from './rows/state-rows.js';
import { dataBytes } from './cluster/quota.js';
import type { ConfigHistoryReader } from './config/config-history.js';
import type { ConfigSchemasReader } from './config/config-schemas.js';
import type { LockHistoryReader } from './locks/lock-history.js';
import type { AuthReader } from './auth/auth-state.js';
import { entryContext, executeEntry, executeEntryInSteps } from './apply/execute-entry.js';
import { needsSteps } from './apply/entry-work.js';
import { Pace, UNPACED } from './apply/steps.js';
import { UnfinishedEntry } from './apply/unfinished-entry.js';
import type { QueueReader } from './locks/queue-reader.js';
import type { KeySpace } from './mvcc/key-space.js';
import type { SyncRecordsReader } from './sync/sync-records.js';

type Entry = EntryMeta & { readonly command: Uint8Array };

/**
 * The replicated state of one node: keys with their history, leases, lock and election queues, and the outcomes cached
 * for retries. Deterministic: the same entries give the same state, outcomes, events and `stateHash` on every node.
 * Never throws for what a client sent; a throw is a bug and the node must stop.
 */
export class StateMachine implements StateReader {
  #state: ReplicatedState;
  #lastApplied = 0;
  #lastTerm = 0;
  /** `lastApplied` at the latest `takeChanges`; null once `changesSaved` has confirmed it. */
  #takenAt: number | null = null;
  /** An entry was applied since the last `tidy`. */
  #needsSweep = false;
  #unfinished: UnfinishedEntry | null = null;
  readonly #workPerStep: number;

  constructor({ maxHotHistoryBytes, workPerStep = 2 * WORK_PER_STEP }: StateMachineOptions = {}) {
    this.#workPerStep = workPerStep;
    this.#state = emptyState(maxHotHistoryBytes);
  }

  get lastApplied(): number {
    return this.#lastApplied;
  }

  /**
   * Returns the rows (`state-rows.ts`) that were added, changed or deleted since the last call or restore; the first
   * call on a new machine returns all rows. The changes are captured now, in time proportional to their number. They
   * are encoded page by page during iteration, and every iteration yields the same rows.
   * Between calls, only changes that cannot be derived later are tracked, with at most one reference per key and per
   * row already returned. Memory therefore stays bounded if this is never called again.
   */
  takeChanges(): StateChanges {
    invariant(this.#unfinished === null, 'a checkpoint was taken inside an entry');
    this.tidy();
    this.#takenAt = this.#lastApplied;
    return takeStateChanges(this.#state, { index: this.#lastApplied, term: this.#lastTerm });
  }

  /** Reports that the changes taken at entry `index` are durable, so their old values may be evicted from memory. */
  changesSaved(index: number): void {
    if (index !== this.#takenAt) return;
    this.#takenAt = null;
    this.#state.keySpace.changesSaved();
  }

  /**
   * Starts building a new state from a complete set of rows. The current state is untouched, even on failure, until
   * `finish` replaces it; `apply` and `takeChanges` then continue from the new state. The rows must also be in the
   * store from which the node reads evicted values.
   */
  beginRestore(): StateRestore {
    return new StateRestore(this.#state, ({ state, position }) => {
      this.#state = state;
      this.#unfinished = null;
      this.#takenAt = null;
      this.#needsSweep = false;
      this.#lastApplied = position.index;
      this.#lastTerm = position.term;
    });
  }

  /**
   * Applies one committed entry. A batch that cannot be decoded has the single outcome MALFORMED.
   * @throws StateInvariantViolation when the entry does not directly follow the last one, or predates the first release.
   */
  apply(entry: Entry): ApplyResult {
    return this.#applyAtOnce(entry, decodeEntry(entry.command));
  }

  /**
   * As `apply`, but returns null if the entry needs several steps. The caller must then call `continueApply` until it
   * returns the result. Until then, reads see the state before the entry, and `takeChanges` must not be called.
   */
  beginApply(entry: Entry): ApplyResult | null {
    const batches = decodeEntry(entry.command);
    if (!needsSteps(this.#state, batches, this.#workPerStep)) return this.#applyAtOnce(entry, batches);
    this.#assertNext(entry.index);
    this.tidy();
    this.#unfinished = new UnfinishedEntry(this.#state, this.#stepsOf(entry, batches));
    return null;
  }

  /** Runs the next step of the entry. Returns null if more steps remain. */
  continueApply(): ApplyResult | null {
    invariant(this.#unfinished !== null, 'no entry is being applied');
    const result = this.#unfinished.step();
    if (result !== null) this.#unfinished = null;
    return result;
  }

  /** As `apply`, for a decoded batch. A null batch means that decoding failed. */
  applyBatch(batch: CommandBatch | null, entry: EntryMeta, behaviour: Behaviour = CURRENT_BEHAVIOUR): ApplyResult {
    return this.#execute([batch], entry, behaviour);
  }

  #execute(batches: EntryBatches, entry: EntryMeta, behaviour: Behaviour): ApplyResult {
    this.tidy();
    this.advance(entry.index, entry.term);
    this.#needsSweep = true;
    return executeEntry(entryContext(this.#state, entry, behaviour, UNPACED), batches);
  }

  #applyAtOnce(entry: Entry, batches: EntryBatches): ApplyResult {
    const result = this.#execute(batches, entry, behaviourOf(entry));
    this.#state.keySpace.entryApplied(entry.command);
    return result;
  }

  *#stepsOf(entry: Entry, batches: EntryBatches): Steps<ApplyResult> {
    this.#state.hash.mixNumber(entry.index);
    this.#state.hash.mixNumber(entry.term);
    const context = entryContext(this.#state, entry, behaviourOf(entry), new Pace(this.#workPerStep));
    const result = yield* executeEntryInSteps(context, batches);
    this.#lastApplied = entry.index;
    this.#lastTerm = entry.term;
    this.#needsSweep = true;
    this.#state.keySpace.entryApplied(entry.command);
    return result;
  }

  #assertNext(index: number): void {
    if (index !== this.#lastApplied + 1 || this.#unfinished !== null)
      invariant(false, `entry ${index} applied after ${this.#lastApplied}`);
  }

  /**
   * Frees some compacted history. No outcome depends on this, and it takes nearly as long as applying the entry, so
   * call it after responding to the entry's clients. If the caller does not, it runs before the next entry.
   */
  tidy(): void {
    if (!this.#needsSweep) return;
    this.#needsSweep = false;
    this.#state.keySpace.sweep();
  }

  /** True if `tidy` and `reclaim` have nothing to free. */
  get isTidy(): boolean {
    return this.#state.keySpace.isSwept;
  }

  /** Frees a few milliseconds' worth of compacted history while no entries arrive. Returns false if there was none. */
  reclaim(): boolean {
    return this.#unfinished === null && this.#state.keySpace.reclaim();
  }

  /** Runs one step of evicting all saved old values, regardless of the limit. Returns true if it can run another now. */
  evictHistory(): boolean {
    return this.#unfinished === null && this.#state.keySpace.evictHistory();
  }

  /** Compacted versions that have left this node's memory since its state was last replaced. */
  get freedVersionCount(): number {
    return this.#state.keySpace.freedVersionCount;
  }

  /** Whether the next checkpoint would delete rows of compacted history. */
  get hasObsoleteRows(): boolean {
    return this.#state.keySpace.hasObsoleteRows;
  }

  /**
   * Applies an entry without a command.
   * @throws StateInvariantViolation when it does not directly follow the last one.
   */
  advance(index: number, term: number): void {
    this.#assertNext(index);
    this.#lastApplied = index;
    this.#lastTerm = term;
    this.#state.hash.mixNumber(index);
    this.#state.hash.mixNumber(term);
  }

  /** Whether the session has executed this request, so that another command with its sequence would not run. */
  hasExecuted(session: LeaseId, sequence: number): boolean {
    return this.#state.sessions.recall(session, sequence) !== null;
  }

  /** The key space that readers see, which hides an unfinished entry. */
  get #keySpace(): KeySpace {
    return this.#unfinished?.keySpace ?? this.#state.keySpace;
  }

  get #queues(): QueueReader {
    return this.#unfinished?.queues ?? this.#state.queues;
  }

  get revision(): Revision {
    return this.#keySpace.revision;
  }

  get compactRevision(): Revision {
    return this.#keySpace.readableFrom;
  }

  revisionAgo(count: number): number {
    return this.#keySpace.revisionAgo(count);
  }

  get hotHistoryBytes(): number {
    return this.#keySpace.hotHistory.hotBytes;
  }

  get retained(): KeySpace['retained'] {
    return this.#keySpace.retained;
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
    return this.#unfinished?.dataBytes ?? dataBytes(this.#state);
  }

  get leaseCount(): number {
    return this.#state.leases.visibleSize;
  }

  get keyCount(): number {
    return this.#keySpace.liveCount({ start: '', end: null });
  }

  get stateHash(): string {
    return this.#unfinished?.stateHash ?? this.#state.hash.digest();
  }

  get configHistory(): ConfigHistoryReader {
    return this.#state.configHistory.reader;
  }

  get syncRecords(): SyncRecordsReader {
    return this.#state.syncRecords.reader;
  }

  get configSchemas(): ConfigSchemasReader {
    return this.#unfinished?.configSchemas ?? this.#state.configSchemas;
  }

  get readers(): StateReader['readers'] {
    return this.#state.readers;
  }

  get rollouts(): StateReader['rollouts'] {
    return this.#state.rollouts.reader;
  }

  get instances(): StateReader['instances'] {
    return this.#state.instances.reader;
  }

  get auth(): AuthReader {
    return this.#state.auth.reader;
  }

  get lockHistory(): LockHistoryReader {
    return this.#state.lockHistory.reader;
  }

  get(key: Key): KeyRecord | null {
    return this.#keySpace.get(key);
  }

  getAt(key: Key, revision: Revision): PastRecord | null | Refusal {
    return this.#keySpace.getAt(key, revision);
  }

  range(query: RangeQuery & { readonly revision: null }): RangeResult;
  range(query: RangeQuery): PastRangeResult | Refusal;
  range(query: RangeQuery): PastRangeResult | Refusal {
    return this.#keySpace.range(query);
  }

  rangeSteps(query: RangeQuery & { readonly revision: Revision }): Steps<PastRangeResult | Refusal> {
    return rangeSteps(() => this.#keySpace.historyView(), query);
  }

  isReadable({ key, modRevision }: Pick<PastRecord, 'key' | 'modRevision'>): boolean {
    const keySpace = this.#keySpace;
    const seenFrom = revision(Math.max(modRevision, keySpace.readableFrom));
    return keySpace.recordAt(key, seenFrom)?.modRevision === modRevision;
  }

  history(key: Key): readonly { readonly revision: Revision; readonly record: PastRecord | null }[] {
    const versions = this.#keySpace.history(key);
    return versions.map((version) => ({
      revision: version.modRevision,
      record: isTombstone(version) ? null : version,
    }));
  }

  eventsFrom(fromRevision: Revision, maxRevisions: number): readonly PastRevisionEvents[] | Refusal {
    return this.#keySpace.eventsFrom(fromRevision, maxRevisions);
  }

  eventSteps(fromRevision: Revision, limits: EventLimits): Steps<readonly PastRevisionEvents[] | Refusal> {
    return eventSteps(() => this.#keySpace.historyView(), fromRevision, limits);
  }

  leaseKeys(leaseId: LeaseId): ReadonlySet<Key> | readonly Key[] | null {
    return this.#state.leases.visibleKeysOf(leaseId);
  }

  lease(leaseId: LeaseId): LeaseInfo | null {
    return this.#state.leases.visible(leaseId);
  }

  leases(): IterableIterator<LeaseInfo> {
    return this.#state.leases.allVisible();
  }

  queue(space: QueueSpace, name: string, limit: number = Infinity): readonly QueueEntryInfo[] {
    return this.#queues.entries(space, name, limit);
  }

  queueLength(space: QueueSpace, name: string): number {
    return this.#queues.queue(space, name)?.size ?? 0;
  }

  queueEntry(space: QueueSpace, name: string, leaseId: LeaseId, caller?: string): FoundEntry | null {
    const queued = this.#queues.find({ space, name, leaseId, caller });
    return queued === null ? null : { holding: queued.holding, record: queued.record };
  }

  timedHold(holdId: LeaseId): ReturnType<StateReader['timedHold']> {
    return this.#queues.timedHold(holdId);
  }

  queueKeyDetails(key: string): QueueKeyDetails | null {
    return this.#queues.details(key);
  }

  queueNames(space: QueueSpace, prefix: string, page?: NamePage): readonly string[] {
    return this.#queues.names(space, prefix, page);
  }
}
