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

/** How far the furthest run is from the median, in whole percent of it; 0 if that is 0. */
export function deviationPercent({ median, min, max }: Spread): number {
  return median === 0 ? 0 : Math.round((100 * Math.max(max - median, median - min)) / median);
}
