import type { QueueSpace } from '../commands.js';
import type { KeyIndex } from '../mvcc/key-index.js';
import { prefixRange, rangeAfter } from '../mvcc/key-range.js';
import type { NamePage, QueueEntryInfo, QueueKeyDetails } from '../state-machine-api.js';
import { queueKey, unpaddedQueueKey, type QueueEntryId } from './queue-key.js';
import { isDelayed, termsOf, type Queue, type QueueEntry } from './queue.js';

/** Lookups in the queues of locks and elections. */
export abstract class QueueReader {
  /** @param nameIndexes the names of the non-empty queues in each space */
  constructor(protected readonly nameIndexes: Readonly<Record<QueueSpace, KeyIndex<string>>>) {}

  abstract queue(space: QueueSpace, name: string): Queue | null;

  abstract entry(key: string): QueueEntry | null;

  /** The front of the queue: a holder, or a request for several locks that waits for another of them. */
  holder(space: QueueSpace, name: string): QueueEntry | null {
    return this.queue(space, name)?.head ?? null;
  }

  /** Finds an entry. If the lease has keys both with and without leading zeros, returns the older one. */
  find(id: QueueEntryId): QueueEntry | null {
    if (id.caller !== undefined) {
      const entry = this.entry(queueKey(id));
      return entry === null || isDelayed(entry) ? null : entry;
    }
    // Fast path that builds no key: usually the lock is free, or the lease is its holder.
    const holder = this.holder(id.space, id.name);
    if (holder === null || (holder.request === null && holder.id.leaseId === id.leaseId)) return holder;
    const padded = this.entry(queueKey(id));
    if (!id.leaseId.startsWith('0')) return padded;
    const unpadded = this.entry(unpaddedQueueKey(id));
    if (padded === null || unpadded === null) return padded ?? unpadded;
    return padded.record.createRevision < unpadded.record.createRevision ? padded : unpadded;
  }

  entries(space: QueueSpace, name: string, limit: number): readonly QueueEntryInfo[] {
    const entries: QueueEntryInfo[] = [];
    for (const { id, record, holding } of this.queue(space, name)?.entries() ?? []) {
      if (entries.length === limit) break;
      entries.push({ leaseId: id.leaseId, record, holding, position: entries.length });
    }
    return entries;
  }

  details(key: string): QueueKeyDetails | null {
    const entry = this.entry(key);
    if (entry === null) return null;
    return {
      caller: entry.id.caller,
      terms: termsOf(entry),
      fencingToken: entry.record.createRevision,
      grantedAtMs: entry.granted?.atMs ?? null,
    };
  }

  names(space: QueueSpace, prefix: string, page?: NamePage): readonly string[] {
    return this.nameIndexes[space].keys(rangeAfter(prefixRange(prefix), page?.after ?? null), page?.limit ?? 0);
  }
}
