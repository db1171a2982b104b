import type { ApplyResult, KeyRecord, LeaseId, QueueSpace, StateReader } from '@latchkey/state-machine';
import { isQueueKey, placeKey, placeKeyOfQueueKey } from './queue-place.js';

type Since = { readonly createRevision: number; readonly atMs: number };

const SPACES: readonly QueueSpace[] = ['locks', 'elections'];

/**
 * Since when leases hold, or else wait, by the clock of the leader that proposed it; for display. Mostly that is when the key was written. Kept are
 * only the others: those that waited before they held, and those that have been given a new value since.
 */
export class QueueTimes {
  private times = new Map<string, Since>();

  /** To be called with every applied entry. */
  applied({ revisions, grants }: ApplyResult, proposedAtMs: number): void {
    const [first] = revisions;
    if (first === undefined) return;
    // Before the events: whoever has held and left within this entry is to be forgotten.
    for (const grant of grants) {
      // The state has the grant times of these.
      if (grant.caller !== undefined) continue;
      const createRevision = grant.fencingToken;
      if (createRevision < first.revision) this.times.set(placeKey(grant), { createRevision, atMs: proposedAtMs });
    }
    for (const { events } of revisions) {
      for (const event of events) {
        if (event.type === 'put') this.written(event.record, event.previous);
        else if (this.times.size > 0 && isQueueKey(event.key)) this.times.delete(placeKeyOfQueueKey(event.key));
      }
    }
  }

  /** The state has jumped: forgets the places that are gone. Of those that are new nothing is known here. */
  replaced(reader: Pick<StateReader, 'queueNames' | 'queue'>): void {
    const known = this.times;
    this.times = new Map();
    for (const space of SPACES) {
      for (const name of reader.queueNames(space, '')) {
        for (const { leaseId, record } of reader.queue(space, name)) {
          const key = placeKey({ space, name, leaseId });
          const since = known.get(key);
          if (since?.createRevision === record.createRevision) this.times.set(key, since);
        }
      }
    }
  }

  /** Of the place that `record` stands in. */
  sinceMs(
    place: { readonly space: QueueSpace; readonly name: string; readonly leaseId: LeaseId },
    record: KeyRecord,
  ): number {
    const since = this.times.get(placeKey(place));
    return since?.createRevision === record.createRevision ? since.atMs : record.updatedAtMs;
  }

  private written(record: KeyRecord, previous: KeyRecord | null): void {
    if (previous === null || record.leaseId === null || !isQueueKey(record.key)) return;
    const key = placeKeyOfQueueKey(record.key);
    if (this.times.has(key)) return;
    this.times.set(key, { createRevision: record.createRevision, atMs: previous.updatedAtMs });
  }
}
