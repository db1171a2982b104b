import { Scheduler, SHARE_MS, TURN_MS, type Steps } from '@latchkey/scheduler';
import type { Random } from '../world/random.js';

/** The scheduler's clock runs this much faster than the simulation's, so that a light workload uses up its budget. */
const SPEED = 100;
/** Most steps take a small part of a share. A few overrun the turn, as one does that meets a garbage collection. */
const STEP_MS = { usual: SHARE_MS / 8, long: 10 * TURN_MS, longChance: 0.002 };
/** The chance, at each `yield`, that a job takes further turns. Shared jobs are far more frequent. */
const LINGER = { run: 0.3, share: 0.02, maxTurns: 20, turnMs: 1 };

type Cpu = {
  readonly defer: (turn: () => void) => void;
  /** Keeps the process busy for this much simulation time. */
  readonly occupy: (durationMs: number) => void;
};

/** The production scheduler, with virtual time charged for each step. */
export class SimulatedScheduler extends Scheduler {
  constructor(
    private readonly cpu: Cpu,
    private readonly random: Random,
    workPerStep: number,
  ) {
    let workedMs = 0;
    // The scheduler reads its clock around each step, so each reading is charged.
    const nowMs = (): number => {
      const costMs = random.between(0, random.chance(STEP_MS.longChance) ? STEP_MS.long : STEP_MS.usual);
      cpu.occupy(costMs / SPEED);
      return (workedMs += costMs);
    };
    super({ nowMs, defer: cpu.defer }, workPerStep);
  }

  override run<Result>(steps: Steps<Result>): Result | Promise<Result> {
    return super.run(this.lingering(steps, LINGER.run));
  }

  override share<Result>(steps: Steps<Result>, lane?: Parameters<Scheduler['share']>[1]): Result | Promise<Result> {
    return super.share(this.lingering(steps, LINGER.share), lane);
  }

  /** Acts as if the job had much more data. A pause of one turn is nearly always too short for the state to change. */
  private *lingering<Result>(steps: Steps<Result>, chance: number): Steps<Result> {
    for (let pauses = 1; ; pauses += 1) {
      const step = steps.next();
      if (step.done === true) return step.value;
      yield step.value;
      // The chance falls, so that a job of many steps still ends soon.
      if (!this.random.chance(chance / pauses)) continue;
      for (let turns = this.random.integer(1, LINGER.maxTurns); turns > 0; turns -= 1) {
        this.charge(SHARE_MS);
        this.cpu.occupy(LINGER.turnMs);
        yield;
      }
    }
  }
}
