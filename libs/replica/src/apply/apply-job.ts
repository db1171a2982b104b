import { oneStep, schedulerOf, type Scheduler, type Steps } from '@latchkey/scheduler';
import type { ReplicaOptions, ReplicaStatus } from '../replica-api.js';
import type { Applier } from './applier.js';

/** Responses are built after an entry is applied, in promise callbacks, so their cost is estimated. */
export const ENTRY_COST_MS = 1 / 16;
const ENTRY_BYTES_PER_MS = 128 * 1024;

type Driver<Outcome> = {
  readonly phase: ReplicaStatus['phase'];
  readonly parts: { readonly applier: Applier<Outcome> };
  schedule(): void;
  guard(action: () => void): void;
};

/** Applies the backlog of committed entries, in slices as long as the scheduler allows. */
export class ApplyJob<Outcome> {
  private state: 'idle' | 'starting' | 'waiting' = 'idle';
  private readonly scheduler: Scheduler;

  /** @param onApplied called after each slice */
  constructor(
    private readonly driver: Driver<Outcome>,
    private readonly options: ReplicaOptions<Outcome>,
    private readonly onApplied: () => void,
  ) {
    this.scheduler = schedulerOf(options.clock);
  }

  /** Does nothing while the job is queued. */
  start(): void {
    if (this.state !== 'idle' || !this.hasWork) return;
    this.state = 'starting';
    if (this.scheduler.share(this.slices(), 'apply') instanceof Promise) this.state = 'waiting';
  }

  private get hasWork(): boolean {
    return this.driver.phase === 'running' && this.driver.parts.applier.hasBacklog;
  }

  private *slices(): Steps {
    const { driver, options } = this;
    while (this.hasWork) {
      driver.guard(() => {
        driver.parts.applier.applySlice(this.isSliceOver);
        this.onApplied();
      });
      // This slice ran outside the driver's turn, and only a turn acts on what it has caused.
      if (this.state === 'waiting') driver.schedule();
      if (this.hasWork) yield;
    }
    this.state = 'idle';
    if (options.stateMachine.isTidy !== true) void this.scheduler.later(oneStep(this.tidy));
  }

  private readonly tidy = (): void => {
    if (this.driver.phase === 'running') this.driver.guard(() => this.options.stateMachine.tidy?.());
  };

  private readonly isSliceOver = (byteCount: number): boolean => {
    this.scheduler.charge(ENTRY_COST_MS + byteCount / ENTRY_BYTES_PER_MS);
    this.scheduler.countTime();
    return this.scheduler.isSpent;
  };
}
