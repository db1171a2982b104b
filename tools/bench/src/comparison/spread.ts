import { summarize } from '../../../../test/support/measuring/statistics.js';

/** What several runs say. */
export type Spread = {
  readonly median: number;
  readonly min: number;
  readonly max: number;
  readonly values: readonly number[];
};

export function spreadOf(values: readonly number[]): Spread {
  const { p50, min, max } = summarize(values);
  return { median: p50, min, max, values };
}
