import { MIN_TIMER_DELAY_MS } from '../limits.js';
import type { Clock, Timer } from '../ports/clock.js';

/**
 * The driver's single timer. Deadlines mostly move later (each heartbeat postpones the election timeout), so an armed
 * timer is left to fire early instead of being rearmed. It then waits for the rest, without a turn of the driver.
 */
export class WakeUp {
  private timer: Timer | null = null;
  private armedForMs = Infinity;
  private dueMs = Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly wake: () => void,
  ) {}

  armFor(dueMs: number): void {
    this.dueMs = dueMs;
    if (dueMs >= this.armedForMs) return;
    this.timer?.cancel();
    this.armedForMs = dueMs;
    const delayMs = Math.max(dueMs - this.clock.nowMs(), MIN_TIMER_DELAY_MS);
    this.timer = this.clock.setTimer(delayMs, () => {
      this.timer = null;
      this.armedForMs = Infinity;
      if (this.clock.nowMs() < this.dueMs) this.armFor(this.dueMs);
      else this.wake();
    });
  }

  cancel(): void {
    this.timer?.cancel();
    this.timer = null;
    this.armedForMs = Infinity;
  }
}
