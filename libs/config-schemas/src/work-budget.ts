/** A step is roughly the work of comparing one value, or of running one pattern instruction on one character. */
export const MAX_VALIDATION_STEPS = 2_000_000;

/** Bounds validation by counted steps, not by time, so that the result is the same on every node and under any load. */
export class WorkBudget {
  spentSteps: number = 0;

  /** @throws RangeError when the budget is used up */
  spend(steps: number): void {
    this.spentSteps += steps;
    if (this.spentSteps > MAX_VALIDATION_STEPS) throw new RangeError('the validation budget is used up');
  }
}
