import type { Clock, Timer } from '@latchkey/replica';
import { eventLoopScheduler, type Scheduler } from '@latchkey/scheduler';

/** Real time. `nowMs` is monotonic: a step of the wall clock moves no deadline (FAILURE-MODES 42). */
export class SystemClock implements Clock {
  readonly scheduler: Scheduler = eventLoopScheduler;
  /** Cached, because the global is a getter that costs as much as reading the time. */
  readonly #performance = performance;
  readonly #timers = new Set<NodeJS.Timeout>();
  #isClosed = false;

  nowMs(): number {
    return this.#performance.now();
  }

  wallTimeMs(): number {
    return Date.now();
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (this.#isClosed) return { cancel: () => undefined };
    // Node drops a fraction. The timer would fire before its deadline, and need a second wake-up for the rest.
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      callback();
    }, Math.ceil(delayMs));
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        clearTimeout(timer);
      },
    };
  }

  /** Cancels all timers, present and future, so that a stopped node does not keep its host process alive. */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }
}
