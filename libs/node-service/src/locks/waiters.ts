import { eachInSteps, type Steps } from '@latchkey/scheduler';
import type { ApplyResult } from '@latchkey/state-machine';
import { isQueueKey, entryKey, normalizeQueueKey, type QueueEntryId } from './queue-entry-key.js';

/** `recheck` is called when the waiter's queue entry may have changed. */
export type Waiter = { readonly entryId: QueueEntryId; readonly recheck: () => void };

/** The requests of this node's clients that wait for a lock, indexed by queue entry. */
export class Waiters {
  private readonly byEntry = new Map<string, Set<Waiter>>();
  private count = 0;

  get size(): number {
    return this.count;
  }

  /** How many requests wait on this queue entry. A client that retries can have several. */
  countAt(entryId: QueueEntryId): number {
    return this.byEntry.get(entryKey(entryId))?.size ?? 0;
  }

  add(waiter: Waiter): void {
    const key = entryKey(waiter.entryId);
    const others = this.byEntry.get(key);
    if (others === undefined) this.byEntry.set(key, new Set([waiter]));
    else others.add(waiter);
    this.count += 1;
  }

  remove(waiter: Waiter): void {
    if (this.count === 0) return;
    const key = entryKey(waiter.entryId);
    const waiters = this.byEntry.get(key);
    if (waiters?.delete(waiter) !== true) return;
    this.count -= 1;
    if (waiters.size === 0) this.byEntry.delete(key);
  }

  /** Called for every applied log entry. Notifies the waiters whose queue entry was granted or removed. */
  applied(result: ApplyResult): void {
    if (this.count === 0) return;
    for (const grant of result.grants) this.tell(entryKey(grant));
    for (const { events } of result.revisions) {
      for (const event of events) {
        // A key that was detached from its lease has left its queue too.
        const key = event.type === 'delete' ? event.key : event.record.key;
        if (isQueueKey(key)) this.tell(normalizeQueueKey(key));
      }
    }
  }

  /** Rechecks every waiter, after a change that may concern any of them: a snapshot, or changed permissions. */
  *recheckAll(): Steps {
    yield* eachInSteps([...this.byEntry.keys()], (key) => this.tell(key));
  }

  private tell(key: string): void {
    const waiters = this.byEntry.get(key);
    if (waiters === undefined) return;
    for (const waiter of [...waiters]) waiter.recheck();
  }
}
