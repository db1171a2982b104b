import type { Steps } from '@latchkey/scheduler';
import {
  isLeaseId,
  type ApplyResult,
  type KeyRecord,
  type LeaseId,
  type QueueSpace,
  type StateReader,
} from '@latchkey/state-machine';
import { isQueueKey, entryKey, normalizeQueueKey } from './queue-entry-key.js';

type Since = { readonly createRevision: number; readonly atMs: number };

/**
 * Since when leases hold, or else wait, by the clock of the leader that proposed it; for display. Mostly that is when the key was written. Kept are
 * only the others: those that waited before they held, and those that have been given a new value since.
 */
export class QueueTimes {
  private readonly times = new Map<string, Since>();

  /** To be called with every applied entry. */
  applied({ revisions, grants }: ApplyResult, proposedAtMs: number): void {
    const [first] = revisions;
    if (first === undefined) return;
    // Before the events: whoever has held and left within this entry is to be forgotten.
    for (const grant of grants) {
      // The state has the grant times of these.
      if (grant.caller !== undefined) continue;
      const createRevision = grant.fencingToken;
      if (createRevision < first.revision) this.times.set(entryKey(grant), { createRevision, atMs: proposedAtMs });
    }
    for (const { events } of revisions) {
      for (const event of events) {
        if (event.type === 'put') this.written(event.record, event.previous);
        else if (this.times.size > 0 && isQueueKey(event.key)) this.times.delete(normalizeQueueKey(event.key));
      }
    }
  }

  /** The state has jumped: forgets the queue entries that are gone. Of those that are new nothing is known here. */
  *replaced(reader: Pick<StateReader, 'queueEntry'>): Steps {
    for (const [key, { createRevision }] of this.times) {
      const space = key.startsWith('locks/') ? 'locks' : 'elections';
      const lastSlash = key.lastIndexOf('/');
      const [name, lease] = [key.slice(space.length + 1, lastSlash), key.slice(lastSlash + 1)];
      const entry = isLeaseId(lease) ? reader.queueEntry(space, name, lease) : null;
      if (entry?.record.createRevision !== createRevision) this.times.delete(key);
      yield 1;
    }
  }

  /** Of the queue entry whose key is `record`. */
  sinceMs(
    entryId: { readonly space: QueueSpace; readonly name: string; readonly leaseId: LeaseId },
    record: KeyRecord,
  ): number {
    const since = this.times.get(entryKey(entryId));
    return since?.createRevision === record.createRevision ? since.atMs : record.updatedAtMs;
  }

  private written(record: KeyRecord, previous: KeyRecord | null): void {
    if (previous === null || record.leaseId === null || !isQueueKey(record.key)) return;
    const key = normalizeQueueKey(record.key);
    if (this.times.has(key)) return;
    this.times.set(key, { createRevision: record.createRevision, atMs: previous.updatedAtMs });
  }
}
