import { atOnce, type Steps } from '@latchkey/scheduler/steps';

/** The part of a command that has not run yet. */
export class Unfinished<Result> {
  constructor(readonly steps: Steps<Result>) {}

  /** These steps, followed by `next`. */
  map<Next>(next: (result: Result) => Work<Next>): Unfinished<Next> {
    return new Unfinished(chained(this.steps, next));
  }
}

/** A result, or the steps that will compute it. Small commands return the result directly, to avoid a generator. */
export type Work<Result> = Result | Unfinished<Result>;

function* chained<Result, Next>(steps: Steps<Result>, next: (result: Result) => Work<Next>): Steps<Next> {
  return yield* stepsOf(next(yield* steps));
}

export function* stepsOf<Result>(work: Work<Result>): Steps<Result> {
  return work instanceof Unfinished ? yield* work.steps : work;
}

/** Runs what is left without a pause. */
export function finish<Result>(work: Work<Result>): Result {
  return work instanceof Unfinished ? atOnce(work.steps) : work;
}

/** Counts work, in records written or read, and says when a step is full. */
export class Pace {
  #left: number;

  constructor(readonly workPerStep: number) {
    this.#left = workPerStep;
  }

  isDue(work: number = 1): boolean {
    this.#left -= work;
    if (this.#left > 0) return false;
    this.#left = this.workPerStep;
    return true;
  }
}

/** The pace of an entry that is applied without pauses. */
export const UNPACED = new Pace(Infinity);
