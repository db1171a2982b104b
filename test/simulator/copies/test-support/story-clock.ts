import type { Timer } from '@latchkey/replica';

const START_DATE_MS = Date.UTC(2030, 0, 1);
/** Timers may fire late. This keeps a wait of seconds to a few steps. */
const MIN_DELAY_MS = 250;

/** Virtual time for a story in which one process acts at a time. A timer skips to its end. */
export class StoryClock {
  private timeMs = 0;
  private events: { readonly atMs: number; readonly run: () => unknown }[] = [];

  nowMs(): number {
    return this.timeMs;
  }

  wallTimeMs(): number {
    return START_DATE_MS + this.timeMs;
  }

  /** Moves on by a millisecond. The result also serves as an id or a fingerprint. */
  tick(): number {
    return (this.timeMs += 1);
  }

  setTimer(delayMs: number, fire: () => void): Timer {
    void this.advance(Math.max(delayMs, MIN_DELAY_MS)).then(fire);
    return { cancel: () => undefined };
  }

  /** Plans what happens while a process waits. */
  after(delayMs: number, run: () => unknown): void {
    this.events.push({ atMs: this.timeMs + delayMs, run });
  }

  async advance(durationMs: number): Promise<void> {
    this.timeMs += durationMs;
    const due = this.events.filter(({ atMs }) => atMs <= this.timeMs);
    this.events = this.events.filter((event) => !due.includes(event));
    for (const { run } of due) await run();
  }
}
