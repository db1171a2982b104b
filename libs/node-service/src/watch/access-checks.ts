import { MESSAGE_WORK, type Scheduler, type Steps } from '@latchkey/scheduler';
import type { Watch } from './watch.js';

/** Checks watches against changed permissions, in steps. A watch that is about to get a message does not wait for its step. */
export class AccessChecks {
  private readonly unchecked = new Set<Watch>();
  private isRunning = false;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly endIfDenied: (watch: Watch) => void,
  ) {}

  add(watches: Iterable<Watch>): void {
    for (const watch of watches) this.unchecked.add(watch);
    if (this.isRunning) return;
    this.isRunning = true;
    void this.scheduler.share(this.checkAll());
  }

  /** Call before each message. Returns false if the watch has ended. */
  allows(watch: Watch): boolean {
    if (this.unchecked.size > 0 && this.unchecked.delete(watch)) this.endIfDenied(watch);
    return !watch.isOver;
  }

  private *checkAll(): Steps {
    for (const watch of this.unchecked) yield this.allows(watch) ? 1 : MESSAGE_WORK;
    this.isRunning = false;
  }
}
