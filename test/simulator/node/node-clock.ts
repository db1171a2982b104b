import type { Clock, Timer } from '@latchkey/replica';
import type { EventQueue } from '../world/event-queue.js';
import type { Random } from '../world/random.js';
import type { SimulatedProcess } from '../world/simulated-process.js';
import { SimulatedScheduler } from './simulated-scheduler.js';

const WALL_TIME_AT_START_MS = 1_700_000_000_000;

/** How a machine keeps time; changed by faults, shared by all processes that run on it. */
export type MachineTime = {
  /** The clock's speed relative to simulation time; 1 means no drift. */
  readonly rate: number;
  /** The simulation time that the monotonic clock has missed, as in a suspended virtual machine. */
  lostMs: number;
  wallOffsetMs: number;
  /** How long a turn waits for the CPU. */
  turnDelayMs: () => number;
};

type Work = { readonly workPerStep: number; readonly random: Random; readonly onTurnEnded: () => void };

/** The clock port of one process. Its scheduler's work takes virtual time, which delays the next turn. */
export class NodeClock implements Clock {
  readonly scheduler: SimulatedScheduler;
  private busyUntilMs = 0;

  constructor(
    private readonly queue: EventQueue,
    private readonly process: SimulatedProcess,
    private readonly machine: MachineTime,
    private readonly work: Work,
  ) {
    const occupy = (durationMs: number): void => {
      this.busyUntilMs = Math.max(queue.nowMs, this.busyUntilMs) + durationMs;
    };
    this.scheduler = new SimulatedScheduler(
      { defer: (turn) => this.defer(turn), occupy },
      work.random,
      work.workPerStep,
    );
  }

  nowMs(): number {
    return (this.queue.nowMs - this.machine.lostMs) * this.machine.rate;
  }

  wallTimeMs(): number {
    return WALL_TIME_AT_START_MS + Math.floor(this.queue.nowMs + this.machine.wallOffsetMs);
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (!this.process.portCalled()) return { cancel: () => undefined };
    const dueMs = this.queue.nowMs + delayMs / this.machine.rate;
    return this.process.setTimer(this.queue, dueMs, callback);
  }

  defer(callback: () => void): void {
    if (!this.process.portCalled()) return;
    const turn = (): void => {
      callback();
      this.work.onTurnEnded();
    };
    const startMs = Math.max(this.queue.nowMs, this.busyUntilMs) + this.machine.turnDelayMs();
    this.queue.schedule(startMs, () => this.process.run(turn));
  }
}
