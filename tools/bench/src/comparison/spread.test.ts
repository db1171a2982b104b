import { describe, expect, it } from 'vitest';
import { deviationPercent, spreadOf } from './spread.js';

describe('spread of several runs', () => {
  it('keeps the median, the least and the most, and every value', () => {
    expect(spreadOf([5, 1, 9])).toEqual({ median: 5, min: 1, max: 9, values: [5, 1, 9] });
  });

  it('gives the furthest run on either side in percent of the median', () => {
    const runs = [
      [90, 100, 130],
      [60, 100, 110],
      [0, 0, 3],
    ];
    expect(runs.map((values) => deviationPercent(spreadOf(values)))).toEqual([30, 40, 0]);
  });
});
