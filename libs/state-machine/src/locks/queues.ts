import { WORK_PER_STEP, type Steps } from '@latchkey/scheduler/steps';
import { at } from '../at.js';
import type { QueueSpace } from '../commands.js';
import type { KeyEvent, QueueGrant, RevisionEvents } from '../events.js';
import type { LeaseId } from '../ids.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import { StateInvariantViolation } from '../invariant.js';
import { KeyIndex } from '../mvcc/key-index.js';
import { KeyMap } from '../mvcc/key-map.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import type { StateRowChange } from '../rows/state-rows.js';
import { ChangedEntries, hasRow, RestoredEntries } from './entry-rows.js';
import { FrozenQueues } from './frozen-queues.js';
import { NestedWaits } from './nested-waits.js';
import { parseLockKey, entryIdOfKey, queueKey, unpaddedQueueKey, type QueueEntryId } from './queue-key.js';
import { QueueReader } from './queue-reader.js';
import { holdIdOf, isDelayed, Queue, type QueueEntry, type LockRequest } from './queue.js';

const NO_ENTRIES: readonly QueueEntry[] = [];
const NO_GRANTS: readonly QueueGrant[] = [];

/**
 * The queues of locks and elections, derived from the key space. A key `<space>/<name>/<lease>` that is attached to the
 * lease that it names is a queue entry, whichever command wrote it. It enters when it is created and leaves when it is
 * deleted or detached, so a queue grows only at its tail. The keys of a `LockRequest`, `locks/<name>/<lease>.<caller>`,
 * enter only through `lockEnter`.
 */
export class Queues extends QueueReader {
  readonly nestedWaits = new NestedWaits();
  readonly restoredEntries = new RestoredEntries();
  /** The leases of the timed holds that have lost a key in this command. */
  readonly endedHolds: LeaseId[] = [];
  readonly #timedHolds = new Map<LeaseId, LockRequest>();
  readonly #changedRows = new ChangedEntries();
  #entering: { readonly request: LockRequest | null; readonly ids: readonly QueueEntryId[] } | null = null;
  /** Requests for several locks that lost a key in this revision. */
  readonly #broken = new Set<LockRequest>();
  readonly #entries = new KeyMap<string, QueueEntry>();
  readonly #queues: Record<QueueSpace, KeyMap<string, Queue>> = { locks: new KeyMap(), elections: new KeyMap() };
  /** The queues that gained or lost an entry since the last `settle`, without duplicates. */
  #touched: Queue[] = [];
  /** How many of `#touched` an interrupted `settle` has processed. */
  #settledCount = 0;
  #frozen: FrozenQueues | null = null;
  #waiterCount = 0;
  #groupedCount = 0;

  constructor() {
    super({ locks: new KeyIndex(), elections: new KeyIndex() });
  }

  get waiterCount(): number {
    return this.#waiterCount;
  }

  /** The number of entries that can be granted or removed in groups: shared, semaphore and multi-lock entries. */
  get groupedCount(): number {
    return this.#groupedCount;
  }

  get hasTimedHolds(): boolean {
    return this.#timedHolds.size > 0;
  }

  /** Whether `settle` has more to do for the last revision. */
  get isUnsettled(): boolean {
    return this.#touched.length > 0;
  }

  /** Returns a read-only view that stays at `revision`, the current one, until `thaw`. */
  freeze(revision: number): QueueReader {
    const { locks, elections } = this.nameIndexes;
    this.#frozen = new FrozenQueues(this, revision, { locks: locks.freeze(), elections: elections.freeze() });
    return this.#frozen;
  }

  thaw(): void {
    this.#frozen = null;
    this.nameIndexes.locks.thaw();
    this.nameIndexes.elections.thaw();
  }

  queue(space: QueueSpace, name: string): Queue | null {
    return this.#queues[space].get(name) ?? null;
  }

  entry(key: string): QueueEntry | null {
    return this.#entries.get(key) ?? null;
  }

  timedRequest(holdId: LeaseId): LockRequest | null {
    return this.#timedHolds.get(holdId) ?? null;
  }

  /** The lease's second entry in the same queue, whose key differs only in the leading zeros of the lease id. */
  otherSpellingOf({ id, record }: QueueEntry): QueueEntry | null {
    if (!id.leaseId.startsWith('0')) return null;
    const padded = queueKey(id);
    return this.#entries.get(record.key === padded ? unpaddedQueueKey(id) : padded) ?? null;
  }

  /** Announces that the next revision creates the keys of these entries, in this order, and nothing else. */
  expect(request: LockRequest | null, ids: readonly QueueEntryId[]): void {
    this.#entering = { request, ids };
  }

  /**
   * Updates the queues for one key event. Grants nothing: call `settle` after the revision's last event.
   * @returns the entry whose hold the event ended
   */
  follow(event: KeyEvent): QueueEntry | null {
    const record = event.type === 'put' ? event.record : null;
    const leaseId = record?.leaseId ?? null;
    const previousLeaseId = event.previous?.leaseId ?? null;
    if (leaseId === null && previousLeaseId === null) return null;
    const key = record?.key ?? event.previous?.key ?? '';
    const entry = this.#entries.get(key);
    if (entry === undefined) {
      if (record !== null && leaseId !== null) this.#enter(record, leaseId);
      return null;
    }
    const endsHold = entry.holding && !isDelayed(entry) && leaseId !== previousLeaseId;
    if (record !== null && leaseId === (entry.request?.attachedTo ?? entry.id.leaseId)) {
      this.#frozen?.willChange(entry);
      entry.record = record;
      if (this.#indexHold(entry)) return null;
    } else this.#leave(key, entry);
    return endsHold ? entry : null;
  }

  /**
   * Admits waiters in the queues that the revision changed, and returns the resulting grants.
   * @param written the revision, if the time of its grants is to be stored
   * @param maxWork stops after about this many queues and entries; see `isUnsettled`
   */
  settle(
    written: RevisionEvents | null = null,
    maxWork: number = Infinity,
    timesElections: boolean = false,
  ): readonly QueueGrant[] {
    if (this.#touched.length === 0) return NO_GRANTS;
    this.#entering = null;
    const grants: QueueGrant[] = [];
    for (let work = 0; this.#settledCount < this.#touched.length; work += 1) {
      if (work + grants.length > maxWork) return grants;
      const queue = at(this.#touched, this.#settledCount);
      const holders = this.#admitNext(queue);
      if (holders === null) {
        queue.isTouched = false;
        this.#settledCount += 1;
        continue;
      }
      for (const entry of holders) {
        // Not `...id`: see "Avoid a spread" in docs/internals/hot-path.md.
        const { space, name, leaseId, caller } = entry.id;
        grants.push({ space, name, leaseId, caller, fencingToken: entry.record.createRevision });
        if (written !== null && (space === 'locks' || timesElections)) this.#noteGrant(entry, written);
      }
    }
    this.#touched = [];
    this.#settledCount = 0;
    return grants;
  }

  /** Whether a request for several locks has lost a key since the last `takeOrphans`. */
  get hasBrokenRequests(): boolean {
    return this.#broken.size > 0;
  }

  /** The remaining entries of those requests, one request at a time. */
  *takeOrphans(): Generator<readonly QueueEntry[], void> {
    for (const { entries } of this.#broken) yield entries.filter((entry) => this.entry(entry.record.key) === entry);
    this.#broken.clear();
  }

  /** The entry rows that changed since the last call. They are encoded when the result is iterated. */
  takeChanges(revision: number): Iterable<StateRowChange> {
    return this.#changedRows.take(revision);
  }

  /** Adds a restored key to its queue, if it has one. Keys may come in any order; `settleRestored` sorts them. */
  enterRestored(record: KeyRecord, leaseId: LeaseId): void {
    if (this.entry(record.key) !== null) return;
    const { request, granted } = this.restoredEntries.take(record, leaseId);
    const id = request === null ? entryIdOfKey(record.key, leaseId) : parseLockKey(record.key);
    if (id !== null) this.#append(id, record, request).granted = granted;
  }

  /**
   * Sorts the restored queues and recomputes their holders, in steps. No entry is ever inserted ahead of a holder, so
   * the holders are the same as before the checkpoint.
   * @throws CorruptStateRows
   */
  *settleRestored(): Steps {
    this.restoredEntries.finish();
    let inStep = 0;
    for (const queue of this.#takeTouched()) {
      checkRows(queue.sort(), `two keys of one queue were created in one revision: ${queue.head?.id.name ?? ''}`);
      while (this.#admitNext(queue) !== null);
      inStep += queue.size;
      if (inStep < WORK_PER_STEP) continue;
      inStep = 0;
      yield;
    }
  }

  /** Admits one more entry, and returns those that hold because of it. Null if there is no room or no waiter. */
  #admitNext(queue: Queue): readonly QueueEntry[] | null {
    const entry = queue.admitNext();
    if (entry === null) return null;
    const { request } = entry;
    const isComplete = request === null || request.entries.every(({ isAdmitted }) => isAdmitted);
    if (!isComplete) return NO_ENTRIES;
    if (request !== null) this.nestedWaits.delete(request);
    const holders = request?.entries ?? [entry];
    for (const holder of holders) {
      this.#frozen?.willChange(holder);
      holder.holding = true;
    }
    this.#waiterCount -= holders.length;
    return holders;
  }

  #noteGrant(entry: QueueEntry, { revision, proposedAtMs }: RevisionEvents): void {
    const { createRevision } = entry.record;
    if (entry.request !== null) this.#changedRows.changed(entry);
    // The time of a leader's key will not do, because a proclamation changes it.
    else if (createRevision === revision && entry.id.space === 'locks') return;
    else this.#changedRows.created(entry);
    entry.granted = { revision, atMs: proposedAtMs };
  }

  #touch(queue: Queue): void {
    if (queue.isTouched) return;
    queue.isTouched = true;
    this.#touched.push(queue);
  }

  #takeTouched(): readonly Queue[] {
    const touched = this.#touched;
    this.#touched = [];
    for (const queue of touched) queue.isTouched = false;
    return touched;
  }

  #enter(record: KeyRecord, leaseId: LeaseId): void {
    const request = this.#entering?.request ?? null;
    const id = this.#entering?.ids[request?.entries.length ?? 0] ?? entryIdOfKey(record.key, leaseId);
    if (id === null) return;
    const lastEntered = this.#queues[id.space].get(id.name)?.tail?.record.createRevision ?? 0;
    if (record.createRevision <= lastEntered) {
      throw new StateInvariantViolation(`${record.key} would pass those who entered before it`);
    }
    const entry = this.#append(id, record, request);
    if (request !== null) this.#changedRows.created(entry);
  }

  #append(id: QueueEntryId, record: KeyRecord, request: LockRequest | null): QueueEntry {
    this.#frozen?.willEnter(id.space, id.name);
    this.#waiterCount += 1;
    if (isGrouped(request)) this.#groupedCount += 1;
    const queue = this.#queueFor(id);
    const entry = queue.append(id, record, request);
    this.#entries.set(record.key, entry);
    this.#touch(queue);
    if (request?.entries.push(entry) === 1) {
      this.nestedWaits.add(request);
      this.#indexHold(entry);
    }
    return entry;
  }

  /** Returns false if the entry has no timed hold. */
  #indexHold(entry: QueueEntry): boolean {
    const holdId = holdIdOf(entry);
    if (holdId !== null && entry.request !== null) this.#timedHolds.set(holdId, entry.request);
    return holdId !== null;
  }

  #leave(key: string, entry: QueueEntry): void {
    const { queue, id, request } = entry;
    this.#frozen?.willLeave(entry);
    if (!entry.holding) this.#waiterCount -= 1;
    if (isGrouped(request)) this.#groupedCount -= 1;
    if (hasRow(entry)) this.#changedRows.deleted(key);
    if (request !== null) this.nestedWaits.delete(request);
    if (request !== null && request.lockCount > 1) this.#broken.add(request);
    if (request?.terms.ttlMs !== undefined && this.#timedHolds.get(request.attachedTo) === request) {
      this.#frozen?.willEndHold(request);
      this.#timedHolds.delete(request.attachedTo);
      this.endedHolds.push(request.attachedTo);
    }
    queue.remove(entry);
    this.#entries.delete(key);
    if (queue.size > 0) return this.#touch(queue);
    this.#queues[id.space].delete(id.name);
    this.nameIndexes[id.space].delete(id.name);
  }

  #queueFor(id: QueueEntryId): Queue {
    const known = this.#queues[id.space].get(id.name);
    if (known !== undefined) return known;
    const queue = new Queue();
    this.#queues[id.space].set(id.name, queue);
    this.nameIndexes[id.space].add(id.name);
    return queue;
  }
}

const isGrouped = (request: LockRequest | null): boolean =>
  request !== null && (request.terms.mode !== 'exclusive' || request.lockCount > 1);
