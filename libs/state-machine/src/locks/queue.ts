import type { KeyRecord } from '../mvcc/key-record.js';
import type { QueueEntryId } from './queue-key.js';
import type { LeaseId } from '../ids.js';
import { PLAIN_TERMS, type LockTerms } from './command-types.js';
import { canJoin } from './queue-holders.js';

/** One `lockEnter` request. It has a key in each of its queues, and holds all of them or none. */
export type LockRequest = {
  readonly terms: LockTerms;
  readonly chain: readonly number[];
  readonly lockCount: number;
  /** In the order of their names. */
  readonly entries: QueueEntry[];
  /** The requester's lease, or the lease that counts its lock delay or its timed hold. */
  attachedTo: LeaseId;
};

export type Moment = { readonly revision: number; readonly atMs: number };

/** One key in the queue of a lock or election. It either holds or waits. */
export type QueueEntry = {
  readonly id: QueueEntryId;
  readonly queue: Queue;
  /** Null for a plain key, which is exclusive. */
  readonly request: LockRequest | null;
  record: KeyRecord;
  /**
   * Whether the entry is in the queue's compatible prefix: the leading entries that can hold the lock together. A
   * request holds once all of its entries are admitted.
   */
  isAdmitted: boolean;
  /** Null while it waits, and for a plain lock that was granted at once, and for a grant from before `SINCE` stored it. */
  granted: Moment | null;
  /** Stays true until the entry leaves, because no entry can be inserted ahead of a holder. */
  holding: boolean;
  before: QueueEntry | null;
  after: QueueEntry | null;
};

export const termsOf = (entry: QueueEntry): LockTerms => entry.request?.terms ?? PLAIN_TERMS;

/** Whether the holder's lease has expired, so that the entry only blocks others until the lock delay ends. */
export const isDelayed = ({ record, id, request }: QueueEntry): boolean =>
  record.leaseId !== id.leaseId && request?.terms.ttlMs === undefined;

/** The lease of the entry's timed hold; null if it has none, or none yet. */
export const holdIdOf = ({ record, id, request }: QueueEntry): LeaseId | null =>
  request?.terms.ttlMs === undefined || record.leaseId === id.leaseId ? null : record.leaseId;

/** The entries of one queue in the order of their `createRevision`. A linked list, so that any entry leaves in O(1). */
export class Queue {
  /** True if an entry was added or removed, and `Queues.settle` has not yet updated the holders. */
  isTouched = false;
  #head: QueueEntry | null = null;
  #tail: QueueEntry | null = null;
  #size = 0;
  /** The first entry behind the compatible prefix. */
  #next: QueueEntry | null = null;
  #admittedWeight = 0;
  #permits = 0;
  #semaphoreCount = 0;
  #multiLockCount = 0;

  /** The permit count of the semaphore requests in this queue; null if there is none. */
  get permits(): number | null {
    return this.#semaphoreCount > 0 ? this.#permits : null;
  }

  /** Whether any entry belongs to a request for several locks. */
  get hasMultiLocks(): boolean {
    return this.#multiLockCount > 0;
  }

  get head(): QueueEntry | null {
    return this.#head;
  }

  get tail(): QueueEntry | null {
    return this.#tail;
  }

  get size(): number {
    return this.#size;
  }

  append(id: QueueEntryId, record: KeyRecord, request: LockRequest | null): QueueEntry {
    const entry: QueueEntry = {
      id,
      queue: this,
      request,
      record,
      isAdmitted: false,
      granted: null,
      holding: false,
      before: null,
      after: null,
    };
    this.#link(entry);
    this.#size += 1;
    if (request !== null) this.#count(request, 1);
    return entry;
  }

  /** Whether a request that entered now would be admitted at once. */
  hasRoomFor(terms: LockTerms): boolean {
    return this.#next === null && this.#fits(terms);
  }

  /** Extends the compatible prefix by one entry, if it can. O(1). */
  admitNext(): QueueEntry | null {
    const entry = this.#next;
    if (entry === null || !this.#fits(termsOf(entry))) return null;
    entry.isAdmitted = true;
    this.#admittedWeight += termsOf(entry).weight;
    this.#next = entry.after;
    return entry;
  }

  holders(): QueueEntry[] {
    const holders: QueueEntry[] = [];
    for (let entry = this.#head; entry?.holding === true; entry = entry.after) holders.push(entry);
    return holders;
  }

  remove(entry: QueueEntry): void {
    if (entry === this.#next) this.#next = entry.after;
    if (entry.isAdmitted) this.#admittedWeight -= termsOf(entry).weight;
    entry.isAdmitted = false;
    if (entry.request !== null) this.#count(entry.request, -1);
    if (entry.before === null) this.#head = entry.after;
    else entry.before.after = entry.after;
    if (entry.after === null) this.#tail = entry.before;
    else entry.after.before = entry.before;
    // A pending checkpoint may still refer to this entry, and must not keep all later ones alive.
    entry.before = null;
    entry.after = null;
    this.#size -= 1;
  }

  /** Sorts restored entries by `createRevision`. Returns false if two have the same one. */
  sort(): boolean {
    const entries = [...this.entries()].sort((left, right) => left.record.createRevision - right.record.createRevision);
    this.#head = null;
    this.#tail = null;
    this.#next = null;
    let lastEntered = 0;
    for (const entry of entries) {
      const { createRevision } = entry.record;
      if (createRevision === lastEntered) return false;
      lastEntered = createRevision;
      this.#link(entry);
    }
    return true;
  }

  /** The entry's position, 0 for the front. O(n), so avoid calling it in a loop. */
  positionOf(entry: QueueEntry): number {
    if (entry === this.#tail) return this.#size - 1;
    let position = 0;
    for (let other = entry.before; other !== null; other = other.before) position += 1;
    return position;
  }

  *entries(): IterableIterator<QueueEntry> {
    for (let entry = this.#head; entry !== null; entry = entry.after) yield entry;
  }

  #fits(terms: LockTerms): boolean {
    return this.#head?.isAdmitted !== true || canJoin(terms, termsOf(this.#head), this.#admittedWeight);
  }

  #count({ terms, lockCount }: LockRequest, change: 1 | -1): void {
    if (lockCount > 1) this.#multiLockCount += change;
    if (terms.mode !== 'semaphore') return;
    this.#semaphoreCount += change;
    this.#permits = terms.permits;
  }

  /** Links the entry at the tail. */
  #link(entry: QueueEntry): void {
    this.#next ??= entry;
    entry.before = this.#tail;
    entry.after = null;
    if (this.#tail === null) this.#head = entry;
    else this.#tail.after = entry;
    this.#tail = entry;
  }
}
