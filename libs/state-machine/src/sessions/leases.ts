import { at } from '../at.js';
import { ChangedRows } from '../rows/changed-rows.js';
import type { Key, LeaseId } from '../ids.js';
import { invariant } from '../invariant.js';
import { MAX_ENDED_LEASES } from '../limits.js';
import { NumberedList, type Numbered } from '../mvcc/numbered-list.js';
import type { LeaseTerms } from '../rows/section-rows.js';
import type { LeaseInfo } from '../state-machine-api.js';

type Lease = { ttlMs: number; remainingTtlMs: number | null; readonly isHold: boolean; readonly keys: Set<Key> };

/** The leases before an unfinished entry. */
type Frozen = {
  readonly size: number;
  /** The previous state of each lease that the entry has changed; null for a lease that it granted. */
  readonly leases: Map<LeaseId, Lease | null>;
  /** The keys that the entry has attached and detached, by the lease's set of keys. */
  readonly keys: Map<ReadonlySet<Key>, { readonly attached: Set<Key>; readonly detached: Key[] }>;
};

/** Rows to write and to delete. */
export type LeaseChanges = {
  /** `terms` null: the lease is gone. */
  readonly leases: readonly { readonly leaseId: LeaseId; readonly terms: LeaseTerms | null }[];
  readonly ended: readonly Numbered<LeaseId>[];
  /** Row numbers of the ended leases that are no longer remembered. */
  readonly forgotten: readonly number[];
};

/** The live leases and their attached keys. This class has no clock: only a log entry ends a lease. */
export class Leases {
  readonly #leases = new Map<LeaseId, Lease>();
  /** The ids of recently ended leases, so that a delayed duplicate of a grant cannot revive one. */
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

  /** The leases that readers see. The order is undefined, and differs on a restored node. */
  *allVisible(): IterableIterator<LeaseInfo> {
    // Copied, so that an iteration that spans several event-loop turns sees one state.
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

  /** Whether the id belongs to a live or recently ended lease. */
  isTaken(leaseId: LeaseId): boolean {
    return this.#leases.has(leaseId) || this.#ended.has(leaseId);
  }

  grant(leaseId: LeaseId, ttlMs: number, isHold: boolean = false): void {
    if (this.#leases.has(leaseId)) invariant(false, `lease is alive already: ${leaseId}`);
    this.#willChange(leaseId);
    this.#leases.set(leaseId, { ttlMs, remainingTtlMs: null, isHold, keys: new Set() });
    this.#changedRows.created(leaseId);
  }

  /** Ends the lease and returns its keys, in no fixed order, for the caller to delete. Null if it is not live. */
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

  /** Null if the lease is not live. */
  ttlMs(leaseId: LeaseId): number | null {
    return this.#leases.get(leaseId)?.ttlMs ?? null;
  }

  /** Sets the remaining TTL, or clears it with null. Returns false if it is unchanged or the lease is not live. */
  setRemaining(leaseId: LeaseId, remainingTtlMs: number | null): boolean {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined || lease.remainingTtlMs === remainingTtlMs) return false;
    this.#willChange(leaseId);
    lease.remainingTtlMs = remainingTtlMs;
    this.#changedRows.changed(leaseId);
    return true;
  }

  /** Sets the TTL, and clears the remaining TTL. */
  retime(leaseId: LeaseId, ttlMs: number): void {
    const lease = this.#leases.get(leaseId);
    invariant(lease !== undefined, `new TTL for a lease that is not alive: ${leaseId}`);
    this.#willChange(leaseId);
    lease.ttlMs = ttlMs;
    lease.remainingTtlMs = null;
    this.#changedRows.changed(leaseId);
  }

  attach(leaseId: LeaseId, key: Key): void {
    const lease = this.#leases.get(leaseId);
    invariant(lease !== undefined, `key attached to a lease that is not alive: ${leaseId}`);
    lease.keys.add(key);
    this.#changesOf(lease)?.attached.add(key);
  }

  /** Does nothing if the lease has ended. */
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

  /** Adds the id to the ended leases, and drops the oldest if there are more than `MAX_ENDED_LEASES`. */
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

  /** The row number of the next ended lease. May be set only while there are no ended leases. */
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
    return lease === undefined
      ? null
      : { ttlMs: lease.ttlMs, remainingTtlMs: lease.remainingTtlMs, isHold: lease.isHold };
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
  isHold: lease.isHold || undefined,
  // Sorted, because insertion order differs on a node restored from a snapshot. Sorted lazily, because a lease may have
  // a million keys and a new leader reads all leases at once.
  get keys() {
    return list(lease.keys).sort((left, right) => (left < right ? -1 : 1));
  },
});
