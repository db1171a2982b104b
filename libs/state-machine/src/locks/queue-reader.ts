import type { QueueSpace } from '../commands.js';
import type { KeyIndex } from '../mvcc/key-index.js';
import { prefixRange, rangeAfter } from '../mvcc/key-range.js';
import type { NamePage, QueueEntryInfo, QueueKeyDetails, TimedHoldInfo } from '../state-machine-api.js';
import { queueKey, unpaddedQueueKey, type QueueEntryId } from './queue-key.js';
import { holdIdOf, isDelayed, termsOf, type LockRequest, type Queue, type QueueEntry } from './queue.js';
import type { LeaseId } from '../ids.js';

/** Lookups in the queues of locks and elections. */
export abstract class QueueReader {
  /** @param nameIndexes the names of the non-empty queues in each space */
  constructor(protected readonly nameIndexes: Readonly<Record<QueueSpace, KeyIndex<string>>>) {}

  abstract queue(space: QueueSpace, name: string): Queue | null;

  abstract entry(key: string): QueueEntry | null;

  /** In a frozen view, the request's hold may have started later. */
  abstract timedRequest(holdId: LeaseId): LockRequest | null;

  /** The first entry of the timed hold that has this lease. */
  timedEntry(holdId: LeaseId): QueueEntry | null {
    const key = this.timedRequest(holdId)?.entries[0]?.record.key;
    const entry = key === undefined ? null : this.entry(key);
    return entry?.record.leaseId === holdId ? entry : null;
  }

  timedHold(holdId: LeaseId): TimedHoldInfo | null {
    const entry = this.timedEntry(holdId);
    if (entry === null || entry.request === null) return null;
    const { createRevision: fencingToken, modRevision: revision } = entry.record;
    return { names: entry.request.entries.map(({ id }) => id.name), fencingToken, revision };
  }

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
      holdId: holdIdOf(entry),
      fencingToken: entry.record.createRevision,
      grantedAtMs: entry.granted?.atMs ?? null,
    };
  }

  names(space: QueueSpace, prefix: string, page?: NamePage): readonly string[] {
    return this.nameIndexes[space].keys(rangeAfter(prefixRange(prefix), page?.after ?? null), page?.limit ?? 0);
  }
}
