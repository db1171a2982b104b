import { Fifo } from '@latchkey/scheduler';
import type { Clock } from '../ports/clock.js';

/** Schedules the driver's turns. All calls of `schedule` before a turn starts share that turn. */
export class Turns {
  private readonly firstActions = new Fifo<() => void>();
  private isScheduled = false;

  constructor(
    private readonly clock: Clock,
    private readonly guard: (action: () => void) => void,
    private readonly turn: () => void,
  ) {}

  schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.clock.defer(this.run);
  }

  /** Runs `action` at the start of the next turn, so that what it queues needs no further turn. */
  atNext(action: () => void): void {
    this.firstActions.push(action);
    this.schedule();
  }

  private readonly run = (): void => {
    for (let action; (action = this.firstActions.shift()) !== undefined;) this.guard(action);
    this.isScheduled = false;
    this.guard(this.turn);
  };
}
