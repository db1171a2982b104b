import type { LeaseId } from '../ids.js';
import { DEFAULT_CALLER } from '../locks/command-types.js';
import { entryIdOfKey, parseLockKey, queueKey, unpaddedQueueKey, type QueueEntryId } from '../locks/queue-key.js';
import { contains, intersection, prefixRange, type KeyRange } from '../mvcc/key-range.js';

export const QUEUE_PREFIXES: readonly string[] = ['locks/', 'elections/'];
const QUEUE_RANGES = QUEUE_PREFIXES.map(prefixRange);
/** Each is compared with each entry of a lease. Beyond this, all entries count as removed. */
const MAX_CLEARED_RANGES = 1_000;

/** A release without a caller also ends the default caller's entry, so the two count as one. */
const nameOf = ({ space, name, caller = DEFAULT_CALLER }: QueueEntryId): string => `${space}/${name}/${caller}`;

type Activity = {
  readonly unread: (QueueEntryId & { readonly isEntering: boolean })[];
  readonly left: Set<string>;
  readonly open: Map<string, QueueEntryId>;
};

/** What the commands of the log's tail may have done to the queues. Their outcomes are unknown. */
export class QueueActivity {
  readonly #byLease = new Map<LeaseId, Activity>();
  readonly #cleared: KeyRange[] = [];

  /** How many commands so far may have removed entries by force. */
  get clearedCount(): number {
    return this.#cleared.length;
  }

  entered(id: QueueEntryId): void {
    this.#note(id, true);
  }

  left(id: QueueEntryId): void {
    this.#note(id, false);
  }

  /** Entries in this range may have been removed by force. */
  cleared(range: KeyRange): void {
    if (!QUEUE_RANGES.some((queues) => intersection(queues, range) !== null)) return;
    if (this.clearedCount <= MAX_CLEARED_RANGES) this.#cleared.push(range);
  }

  /** Whether this key of the checkpoint is certainly still a queue entry of the lease. */
  keeps(leaseId: LeaseId, key: string): boolean {
    const id = entryIdOfKey(key, leaseId) ?? parseLockKey(key);
    return id?.leaseId === leaseId && !this.isCleared(key) && !this.#of(leaseId).left.has(nameOf(id));
  }

  /** How many entries the lease has requested; 0 if any may be gone again, because its token is unknown. */
  openCount(leaseId: LeaseId): number {
    const { open, left } = this.#of(leaseId);
    return [...open].some(
      ([name, id]) => left.has(name) || [queueKey(id), unpaddedQueueKey(id)].some((key) => this.isCleared(key)),
    )
      ? 0
      : open.size;
  }

  /** Whether the key may have been removed by force since `clearedCount` had this value. */
  isCleared(key: string, since: number = 0): boolean {
    return (
      this.clearedCount > MAX_CLEARED_RANGES || this.#cleared.some((range, at) => at >= since && contains(range, key))
    );
  }

  /** Only keeps a copy, because the first renewal waits for this, and few leases are asked about. */
  #note({ space, name, leaseId, caller }: QueueEntryId, isEntering: boolean): void {
    const step = { space, name, leaseId, caller, isEntering };
    if (this.#byLease.get(leaseId)?.unread.push(step) === undefined)
      this.#byLease.set(leaseId, { unread: [step], left: new Set(), open: new Map() });
  }

  #of(leaseId: LeaseId): Activity {
    const activity: Activity = this.#byLease.get(leaseId) ?? { unread: [], left: new Set(), open: new Map() };
    for (const step of activity.unread.splice(0)) {
      const name = nameOf(step);
      if (step.isEntering) activity.open.set(name, step);
      else activity.left.add(name);
    }
    return activity;
  }
}
