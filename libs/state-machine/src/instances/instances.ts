import type { LeaseId } from '../ids.js';
import { ChangedRows } from '../rows/changed-rows.js';
import { rowValue } from '../config/config-rows.js';
import { checkRows } from '../rows/corrupt-state-rows.js';
import { decodeLeaseKey, decodeWhole, leaseKey } from '../rows/section-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { INSTANCE, instanceBytes, type StoredInstance } from './instance.js';

export type InstancesReader = {
  /** Null if the lease has ended or its client has not registered. */
  get(leaseId: LeaseId): StoredInstance | null;
  /** As `get`, but also finds the instance of a recently ended lease, without its labels. */
  lastKnown(leaseId: LeaseId): StoredInstance | null;
  /** The live leases that have an instance, as a copy, in an order that may differ between nodes. */
  leaseIds(): LeaseId[];
};

const asEnded = (instance: StoredInstance): StoredInstance => ({ ...instance, labels: [] });

/** The row of an instance once its lease has ended. @throws CorruptStateRows or MalformedCommandBatch */
export function endedInstanceRow({ key, value }: StateRow): StateRow {
  return { key, value: rowValue((sink) => INSTANCE.encode(sink, asEnded(decodeWhole(value, INSTANCE.decode)))) };
}

/**
 * The instance of each session that has registered one. After the lease ends, the instance is kept for as long as the
 * lease id is remembered, so that the lock history can name it. The number of ended instances is bounded, so they do
 * not count against the quota.
 */
export class Instances {
  readonly #instances = new Map<LeaseId, StoredInstance>();
  readonly #ended = new Map<LeaseId, StoredInstance>();
  readonly #changed = new ChangedRows<LeaseId>();
  #byteCount = 0;
  /** The previous values of the instances that an unfinished entry has changed. */
  #frozen: Map<LeaseId, StoredInstance | null> | null = null;

  readonly reader: InstancesReader = {
    get: (leaseId) => {
      const before = this.#frozen?.get(leaseId);
      return before === undefined ? this.get(leaseId) : before;
    },
    lastKnown: (leaseId) => this.reader.get(leaseId) ?? this.#ended.get(leaseId) ?? null,
    leaseIds: () => {
      if (this.#frozen === null) return [...this.#instances.keys()];
      const ids = new Set([...this.#instances.keys(), ...this.#frozen.keys()]);
      return [...ids].filter((leaseId) => this.reader.get(leaseId) !== null);
    },
  };

  /** `reader` shows no change until `thaw`. */
  freeze(): void {
    this.#frozen = new Map();
  }

  thaw(): void {
    this.#frozen = null;
  }

  /** What counts against the quota. */
  get byteCount(): number {
    return this.#byteCount;
  }

  get(leaseId: LeaseId): StoredInstance | null {
    return this.#instances.get(leaseId) ?? null;
  }

  set(leaseId: LeaseId, instance: StoredInstance): void {
    if (this.#instances.has(leaseId)) this.#changed.changed(leaseId);
    else this.#changed.created(leaseId);
    this.#replace(leaseId, instance);
  }

  end(leaseId: LeaseId): void {
    const instance = this.get(leaseId);
    if (instance === null) return;
    this.#ended.set(leaseId, asEnded(instance));
    this.#changed.changed(leaseId);
    this.#replace(leaseId, null);
  }

  /** Drops the instance of an ended lease whose id is no longer remembered. */
  forget(leaseId: LeaseId): void {
    if (this.#ended.delete(leaseId)) this.#changed.deleted(leaseId);
  }

  /** Captures the changed instances now, and encodes them when they are iterated. */
  takeChanges(): Iterable<StateRowChange> {
    const changes = this.#changed.take().map((leaseId) => ({ leaseId, instance: this.reader.lastKnown(leaseId) }));
    return {
      *[Symbol.iterator]() {
        for (const { leaseId, instance } of changes) {
          const value = instance === null ? null : rowValue((sink) => INSTANCE.encode(sink, instance));
          yield { key: leaseKey(SECTIONS.instances, leaseId), value };
        }
      },
    };
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore({ key, value }: StateRow, leases: Record<'has' | 'isTaken', (leaseId: LeaseId) => boolean>): void {
    const leaseId = decodeLeaseKey(key);
    checkRows(leases.isTaken(leaseId), `instance ${leaseId} has no lease`);
    const instance = decodeWhole(value, INSTANCE.decode);
    if (leases.has(leaseId)) this.#replace(leaseId, instance);
    else this.#ended.set(leaseId, instance);
  }

  #replace(leaseId: LeaseId, instance: StoredInstance | null): void {
    const before = this.get(leaseId);
    if (this.#frozen?.has(leaseId) === false) this.#frozen.set(leaseId, before);
    this.#byteCount += instanceBytes(instance) - instanceBytes(before);
    if (instance === null) this.#instances.delete(leaseId);
    else this.#instances.set(leaseId, instance);
  }
}
