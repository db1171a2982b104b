/** A step is roughly the work of comparing one value. */
export const MAX_VALIDATION_STEPS = 20_000_000;

/** Bounds validation by counted steps, so that the result is the same on every node and under any load. */
export class WorkBudget {
  spentSteps: number = 0;
  /** The worst case of matching the patterns. Most matches take far less, so this refuses no value by default. */
  patternSteps: number = 0;

  constructor(
    readonly maxSteps: number = MAX_VALIDATION_STEPS,
    private readonly maxPatternSteps: number = Infinity,
  ) {}

  /** @throws RangeError when the budget is used up */
  spend(steps: number): void {
    this.spentSteps += steps;
    if (this.spentSteps > this.maxSteps) throw new RangeError('the validation budget is used up');
  }

  /** @throws RangeError when the budget is used up */
  spendOnPattern(steps: number): void {
    if (this.patternSteps + steps > this.maxPatternSteps) throw new RangeError('the pattern budget is used up');
    this.patternSteps += steps;
  }
}
