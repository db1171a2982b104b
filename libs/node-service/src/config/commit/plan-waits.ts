import type { Clock } from '@latchkey/replica';
import { runningWithId, type RunningRollout, type StateReader } from '@latchkey/state-machine';
import { wireError } from '../../wire/wire-error.js';

/**
 * Lets requests wait for their plans. The state drops a plan's verdicts when it ends, so they are picked up while it
 * runs.
 */
export class PlanWaits {
  private readonly listeners = new Set<() => void>();

  constructor(
    private readonly reader: Pick<StateReader, 'rollouts'>,
    private readonly clock: Clock,
  ) {}

  get isEmpty(): boolean {
    return this.listeners.size === 0;
  }

  applied(): void {
    for (const listener of this.listeners) listener();
  }

  /**
   * @param start proposes the plan, and gives its id
   * @throws WireError, and the errors of `start`
   */
  async run(start: () => Promise<number>, maxWaitMs: number): Promise<RunningRollout> {
    const seen = new Map<number, RunningRollout>();
    let check = (): void => undefined;
    const listener = (): void => {
      for (const each of this.reader.rollouts.running.values())
        if (each.rollout.isPlan) seen.set(each.rollout.id, each);
      check();
    };
    this.listeners.add(listener);
    try {
      const id = await start();
      await new Promise<void>((resolve) => {
        const timer = this.clock.setTimer(maxWaitMs, resolve);
        check = () => {
          if (runningWithId(this.reader.rollouts, id) !== undefined) return;
          timer.cancel();
          resolve();
        };
        check();
      });
      const plan = seen.get(id);
      // The node has lost its leader, or has skipped the plan's entries for a snapshot.
      if (plan === undefined || plan.rollout.findings === null)
        throw wireError('UNAVAILABLE', 'this node did not see the end of the plan; nothing was written');
      return plan;
    } finally {
      this.listeners.delete(listener);
    }
  }
}
