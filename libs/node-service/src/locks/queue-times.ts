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
 * Tracks since when each queue entry has held or waited, by the proposing leader's clock, for display. That is usually
 * when its key was written, so only the exceptions are kept: entries that waited before they held, and those that have
 * been given a new value since.
 */
export class QueueTimes {
  private readonly times = new Map<string, Since>();

  /** To be called with every applied entry. */
  applied({ revisions, grants }: ApplyResult, proposedAtMs: number): void {
    const [first] = revisions;
    if (first === undefined) return;
    // Grants come before events, so that a holder that was granted and left within this log entry is forgotten.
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

  /** Call when the state was replaced. Forgets the queue entries that are gone; nothing is known of the new ones. */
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

  /** Since when the queue entry whose key is `record` has held or waited. */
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
