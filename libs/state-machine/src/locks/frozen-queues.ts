import type { QueueSpace } from '../commands.js';
import type { KeyIndex } from '../mvcc/key-index.js';
import { KeyMap } from '../mvcc/key-map.js';
import { QueueReader } from './queue-reader.js';
import { Queue, type LockRequest, type QueueEntry } from './queue.js';
import type { LeaseId } from '../ids.js';

/** A queue that changed after the freeze. It is rebuilt on demand from `live` and the entries that have `left`. */
type ChangedQueue = { readonly live: Queue; readonly left: QueueEntry[]; rebuilt: Queue | null };

/** A copy-on-write view of the queues at one revision. `Queues` calls a `will…` method before each change. */
export class FrozenQueues extends QueueReader {
  /** The original state of the entries that have changed or left since the freeze. */
  readonly #entries = new KeyMap<string, QueueEntry>();
  /**
   * The queues that have changed. Null means that the queue was empty. A queue with a single entry is stored as that
   * entry, because most locks have no waiters.
   */
  readonly #queues: Record<QueueSpace, KeyMap<string, ChangedQueue | QueueEntry | null>> = {
    locks: new KeyMap(),
    elections: new KeyMap(),
  };
  readonly #endedHolds = new Map<LeaseId, LockRequest>();

  constructor(
    private readonly live: QueueReader,
    private readonly revision: number,
    nameIndexes: Readonly<Record<QueueSpace, KeyIndex<string>>>,
  ) {
    super(nameIndexes);
  }

  entry(key: string): QueueEntry | null {
    const entry = this.#entries.get(key) ?? this.live.entry(key);
    return entry === null || entry.record.createRevision > this.revision ? null : entry;
  }

  queue(space: QueueSpace, name: string): Queue | null {
    const changed = this.#queues[space].get(name);
    if (changed === undefined) return this.live.queue(space, name);
    if (changed === null) return null;
    if ('id' in changed) return queueOf([changed]);
    changed.rebuilt ??= this.#rebuild(changed);
    return changed.rebuilt;
  }

  timedRequest(holdId: LeaseId): LockRequest | null {
    return this.#endedHolds.get(holdId) ?? this.live.timedRequest(holdId);
  }

  willEndHold(request: LockRequest): void {
    this.#endedHolds.set(request.attachedTo, request);
  }

  willEnter(space: QueueSpace, name: string): void {
    if (this.#queues[space].get(name) !== undefined) return;
    const live = this.live.queue(space, name);
    this.#queues[space].set(name, live === null ? null : { live, left: [], rebuilt: null });
  }

  willChange(entry: QueueEntry): void {
    if (entry.record.createRevision > this.revision || this.#entries.get(entry.record.key) !== undefined) return;
    this.#entries.set(entry.record.key, { ...entry });
    this.willEnter(entry.id.space, entry.id.name);
  }

  /** An entry that has left does not change any more, so it needs no copy. */
  willLeave(entry: QueueEntry): void {
    const { id, record, queue } = entry;
    if (record.createRevision > this.revision) return;
    const before = this.#entries.get(record.key) ?? entry;
    this.#entries.set(record.key, before);
    const queues = this.#queues[id.space];
    const changed = queues.get(id.name) ?? null;
    if (changed === null)
      queues.set(id.name, queue.size === 1 ? before : { live: queue, left: [before], rebuilt: null });
    else if ('left' in changed) changed.left.push(before);
  }

  #rebuild({ live, left }: ChangedQueue): Queue {
    const entries = [...left];
    for (const entry of live.entries()) {
      if (entry.record.createRevision <= this.revision) entries.push(this.#entries.get(entry.record.key) ?? entry);
    }
    return queueOf(entries.sort((one, other) => one.record.createRevision - other.record.createRevision));
  }
}

function queueOf(entries: readonly QueueEntry[]): Queue {
  const queue = new Queue();
  for (const { id, record, request, holding, granted } of entries) {
    const copy = queue.append(id, record, request);
    copy.holding = holding;
    copy.granted = granted;
  }
  return queue;
}
