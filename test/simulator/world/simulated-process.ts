import type { Timer } from '@latchkey/replica';
import type { EventQueue } from './event-queue.js';

/** A simulated process. A pause defers its callbacks; after a crash, nothing that it does has any effect. */
export class SimulatedProcess {
  isAlive = true;
  /** Called before anything else when a pause ends. */
  onResume: () => void = () => undefined;
  private isPaused = false;
  private held: (() => void)[] = [];
  private callsUntilCrash = Infinity;

  /** @param onCrash performs the crash that `crashAfterPortCalls` has scheduled */
  constructor(
    private readonly schedule: (run: () => void) => void,
    private readonly onCrash: () => void,
  ) {}

  get paused(): boolean {
    return this.isPaused;
  }

  /** Runs a callback in the process: immediately, after the current pause, or never if the process has crashed. */
  run(callback: () => void): void {
    if (!this.isAlive) return;
    if (this.isPaused) this.held.push(callback);
    else callback();
  }

  /** As in Node, a timer that became due during a pause can be cancelled until it runs. */
  setTimer(queue: EventQueue, dueMs: number, callback: () => void): Timer {
    const fire = (): void => {
      if (event.run !== null) callback();
    };
    const event = queue.schedule(dueMs, () => this.run(fire));
    return {
      cancel: () => {
        event.run = null;
      },
    };
  }

  pause(): void {
    this.isPaused = true;
  }

  /** Ends a pause. Deferred callbacks run in order, like input that waited in socket buffers. */
  resume(): void {
    this.isPaused = false;
    this.onResume();
    const { held } = this;
    this.held = [];
    for (const callback of held) this.schedule(() => this.run(callback));
  }

  crash(): void {
    this.isAlive = false;
    this.held = [];
  }

  /** Crashes at the `calls`-th call of any port from now on: in the middle of a turn, between two effects. */
  crashAfterPortCalls(calls: number): void {
    this.callsUntilCrash = calls;
  }

  /**
   * Every port (disk, network, clock) calls this first, and does nothing if it returns false. A crashed process's code
   * may run to the end of its turn, but without any effect, which is equivalent to stopping here.
   */
  portCalled(): boolean {
    if (!this.isAlive) return false;
    this.callsUntilCrash -= 1;
    if (this.callsUntilCrash > 0) return true;
    this.onCrash();
    return false;
  }
}
