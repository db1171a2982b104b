import type { Clock, Timer } from '@latchkey/sdk-core';
import type { EventQueue } from '../world/event-queue.js';
import { SimulatedProcess } from '../world/simulated-process.js';

/** A client's machine: a process that can be paused, and the SDK's clock, which can drift. */
export class ClientMachine implements Clock {
  readonly process: SimulatedProcess;
  /** It reaches no node, and no node reaches it. */
  isPartitioned = false;

  constructor(
    private readonly queue: EventQueue,
    /** The clock's speed relative to simulation time; 1 means no drift. */
    readonly rate: number,
  ) {
    this.process = new SimulatedProcess(
      (run) => void queue.schedule(queue.nowMs, run),
      () => undefined,
    );
  }

  get isReachable(): boolean {
    return this.process.isAlive && !this.isPartitioned;
  }

  nowMs(): number {
    return this.queue.nowMs * this.rate;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    return this.process.setTimer(this.queue, this.queue.nowMs + delayMs / this.rate, callback);
  }

  defer(callback: () => void): void {
    this.queue.schedule(this.queue.nowMs, () => this.process.run(callback));
  }
}
