import { at } from '../at.js';
import { ChangedRows } from '../rows/changed-rows.js';
import type { Key, LeaseId } from '../ids.js';
import { invariant } from '../invariant.js';
import { MAX_ENDED_LEASES } from '../limits.js';
import { NumberedList, type Numbered } from '../mvcc/numbered-list.js';
import type { LeaseTerms } from '../rows/section-rows.js';
import type { LeaseInfo } from '../state-machine-api.js';

type Lease = { readonly ttlMs: number; remainingTtlMs: number | null; readonly keys: Set<Key> };

/** The leases before an unfinished entry. */
type Frozen = {
  readonly size: number;
  /** Those that it has changed, as they were; null for a new one. */
  readonly leases: Map<LeaseId, Lease | null>;
  /** What it has done to their sets of keys. */
  readonly keys: Map<ReadonlySet<Key>, { readonly attached: Set<Key>; readonly detached: Key[] }>;
};

/** Rows to write and to delete. */
export type LeaseChanges = {
  /** `terms` null: the lease is gone. */
  readonly leases: readonly { readonly leaseId: LeaseId; readonly terms: LeaseTerms | null }[];
  readonly ended: readonly Numbered<LeaseId>[];
  /** Numbers of ended leases that are forgotten. */
  readonly forgotten: readonly number[];
};

/** The living leases and the keys attached to them. Knows no time: a lease ends when the log says so. */
export class Leases {
  readonly #leases = new Map<LeaseId, Lease>();
  /** Ids that have ended, so that a late copy of a grant brings none of them back. */
  readonly #ended = new Set<LeaseId>();
  /** The same, oldest first. */
  readonly #endedInOrder = new NumberedList<LeaseId>();
  readonly #changedRows = new ChangedRows<LeaseId>();
  #forgottenRows: number[] = [];
  #frozen: Frozen | null = null;

  /** `visibleSize`, `visible` and `allVisible` show no change until `thaw`. */
  freeze(): void {
    this.#frozen = { size: this.size, leases: new Map(), keys: new Map() };
  }

  thaw(): void {
    this.#frozen = null;
  }

  get visibleSize(): number {
    return this.#frozen?.size ?? this.size;
  }

  visible(leaseId: LeaseId): LeaseInfo | null {
    const before = this.#frozen?.leases.get(leaseId);
    const lease = before === undefined ? (this.#leases.get(leaseId) ?? null) : before;
    return lease === null ? null : describe(leaseId, lease, this.#visibleKeys);
  }

  /** In no order that means anything: a node that was restored has another one. */
  *allVisible(): IterableIterator<LeaseInfo> {
    // Copies, so that a reader that takes several turns sees one state.
    const [ids, leases] = [[...this.#leases.keys()], [...this.#leases.values()]];
    const changed = new Map(this.#frozen?.leases);
    for (const [index, leaseId] of ids.entries()) {
      if (!changed.has(leaseId)) yield describe(leaseId, at(leases, index), this.#visibleKeys);
    }
    for (const [leaseId, lease] of changed) if (lease !== null) yield describe(leaseId, lease, this.#visibleKeys);
  }

  visibleKeysOf(leaseId: LeaseId): ReadonlySet<Key> | readonly Key[] | null {
    const before = this.#frozen?.leases.get(leaseId);
    const keys = (before === undefined ? this.#leases.get(leaseId) : before)?.keys;
    if (keys === undefined) return null;
    return this.#frozen?.keys.has(keys) === true ? this.#visibleKeys(keys) : keys;
  }

  get size(): number {
    return this.#leases.size;
  }

  has(leaseId: LeaseId): boolean {
    return this.#leases.has(leaseId);
  }

  /** Whether the id belongs to a lease that lives, or to one of the last that ended. */
  isTaken(leaseId: LeaseId): boolean {
    return this.#leases.has(leaseId) || this.#ended.has(leaseId);
  }

  grant(leaseId: LeaseId, ttlMs: number): void {
    if (this.#leases.has(leaseId)) invariant(false, `lease is alive already: ${leaseId}`);
    this.#willChange(leaseId);
    this.#leases.set(leaseId, { ttlMs, remainingTtlMs: null, keys: new Set() });
    this.#changedRows.created(leaseId);
  }

  /** Ends the lease and names the keys that must vanish with it, in no fixed order; null when it is not alive. */
  end(leaseId: LeaseId, onForgotten?: (oldest: LeaseId) => void): ReadonlySet<Key> | null {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) return null;
    this.#willChange(leaseId);
    this.#leases.delete(leaseId);
    this.#changedRows.deleted(leaseId);
    this.rememberEnded(leaseId, onForgotten);
    return lease.keys;
  }

  keyCount(leaseId: LeaseId): number {
    return this.#leases.get(leaseId)?.keys.size ?? 0;
  }

  /** As granted; null when the lease is not alive. */
  ttlMs(leaseId: LeaseId): number | null {
    return this.#leases.get(leaseId)?.ttlMs ?? null;
  }

  /** Sets (or with null clears) what is left of the TTL. False when that is what stood there, or the lease is gone. */
  setRemaining(leaseId: LeaseId, remainingTtlMs: number | null): boolean {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined || lease.remainingTtlMs === remainingTtlMs) return false;
    this.#willChange(leaseId);
    lease.remainingTtlMs = remainingTtlMs;
    this.#changedRows.changed(leaseId);
    return true;
  }

  attach(leaseId: LeaseId, key: Key): void {
    const lease = this.#leases.get(leaseId);
    invariant(lease !== undefined, `key attached to a lease that is not alive: ${leaseId}`);
    lease.keys.add(key);
    this.#changesOf(lease)?.attached.add(key);
  }

  /** A lease that has just ended holds no keys any more. */
  detach(leaseId: LeaseId, key: Key): void {
    const lease = this.#leases.get(leaseId);
    if (lease?.keys.delete(key) !== true) return;
    const changes = this.#changesOf(lease);
    if (changes?.attached.delete(key) === false) changes.detached.push(key);
  }

  get(leaseId: LeaseId): LeaseInfo | null {
    const lease = this.#leases.get(leaseId);
    return lease === undefined ? null : describe(leaseId, lease, (keys) => [...keys]);
  }

  /** Puts an id that is not alive behind the others that have ended. */
  rememberEnded(leaseId: LeaseId, onForgotten?: (oldest: LeaseId) => void): void {
    this.#ended.add(leaseId);
    this.#endedInOrder.push(leaseId);
    if (this.#ended.size <= MAX_ENDED_LEASES) return;
    const { element, number, wasTaken } = this.#endedInOrder.dropOldest();
    this.#ended.delete(element);
    onForgotten?.(element);
    if (wasTaken) this.#forgottenRows.push(number);
  }

  get endedCount(): number {
    return this.#ended.size;
  }

  /** The number that the next ended lease gets. Set while none has ended. */
  get nextEndedNumber(): number {
    return this.#endedInOrder.next;
  }

  set nextEndedNumber(number: number) {
    this.#endedInOrder.startAt(number);
  }

  /** What has changed since the last call. */
  takeChanges(): LeaseChanges {
    const leases = this.#changedRows.take().map((leaseId) => ({ leaseId, terms: this.#terms(leaseId) }));
    const forgotten = this.#forgottenRows;
    this.#forgottenRows = [];
    return { leases, ended: this.#endedInOrder.take(), forgotten };
  }

  #terms(leaseId: LeaseId): LeaseTerms | null {
    const lease = this.#leases.get(leaseId);
    return lease === undefined ? null : { ttlMs: lease.ttlMs, remainingTtlMs: lease.remainingTtlMs };
  }

  #willChange(leaseId: LeaseId): void {
    if (this.#frozen === null || this.#frozen.leases.has(leaseId)) return;
    const lease = this.#leases.get(leaseId);
    this.#frozen.leases.set(leaseId, lease === undefined ? null : { ...lease });
  }

  #changesOf({ keys }: Lease): { readonly attached: Set<Key>; readonly detached: Key[] } | null {
    if (this.#frozen === null) return null;
    const changes = this.#frozen.keys.get(keys) ?? { attached: new Set(), detached: [] };
    this.#frozen.keys.set(keys, changes);
    return changes;
  }

  readonly #visibleKeys = (keys: ReadonlySet<Key>): Key[] => {
    const changes = this.#frozen?.keys.get(keys);
    if (changes === undefined) return [...keys];
    return [...keys].filter((key) => !changes.attached.has(key)).concat(changes.detached);
  };
}

const describe = (leaseId: LeaseId, lease: Lease, list: (keys: ReadonlySet<Key>) => Key[]): LeaseInfo => ({
  leaseId,
  ttlMs: lease.ttlMs,
  remainingTtlMs: lease.remainingTtlMs,
  // Sorted on demand: there may be a million, and a new leader looks at all leases at once. Never the order in which keys
  // were attached: a node that starts from a snapshot would know another one.
  get keys() {
    return list(lease.keys).sort((left, right) => (left < right ? -1 : 1));
  },
});
