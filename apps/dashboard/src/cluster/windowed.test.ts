import type { ActivitySample } from '@latchkey/contracts';
import { describe, expect, it } from 'vitest';
import { formatMeasure } from '../format.js';
import { windowed } from './windowed.js';

const IDLE = { writesPerSecond: 0, grantsPerSecond: 0, commitMeanMs: null, commitMaxMs: null, diskMeanMs: null };
/** What a node has after it has run for a long time. */
const FULL_COUNT = 164;
const ONE_WRITE = { writesPerSecond: 0.5 };

/** A sample every 2 s, idle unless `busy` has its index. */
const samplesOf = (count: number, busy: Record<number, Partial<ActivitySample>> = {}): ActivitySample[] =>
  Array.from({ length: count }, (_, index) => ({ atMs: 1_000_000 + 2_000 * index, ...IDLE, ...busy[index] }));
const ratesOf = (samples: readonly ActivitySample[]): number[] =>
  windowed(samples).map(({ writesPerSecond }) => writesPerSecond);

describe('the points of a chart', () => {
  it('spreads one write evenly over the 30 s after it', () => {
    const rates = ratesOf(samplesOf(40, { 20: ONE_WRITE }));
    expect(rates).toEqual([...Array(20).fill(0), ...Array(15).fill(1 / 30), ...Array(5).fill(0)]);
  });

  it('does not turn a write into a spike as it leaves the chart', () => {
    for (let index = 0; index < 30; index += 1) {
      const rates = ratesOf(samplesOf(FULL_COUNT, { [index]: ONE_WRITE }));
      expect(Math.max(...rates)).toBe(1 / 30);
      expect(rates).toHaveLength(150);
    }
  });

  it('takes the rate after a restart over the time that was measured', () => {
    expect(windowed([])).toEqual([]);
    expect(ratesOf(samplesOf(3).map((sample) => ({ ...sample, writesPerSecond: 8 })))).toEqual([8, 8, 8]);
  });

  it('weighs a latency by the number of its measurements', () => {
    const samples = samplesOf(2, {
      0: { commitMeanMs: 1, commitMaxMs: 2, commitCount: 99, diskMeanMs: 1, diskCount: 9 },
      1: { commitMeanMs: 101, commitMaxMs: 101, commitCount: 1, diskMeanMs: 21, diskCount: 1 },
    });
    expect(windowed(samples).at(-1)).toMatchObject({ commitMeanMs: 2, commitMaxMs: 101, diskMeanMs: 3 });
  });

  it('bridges a short pause in the latencies, and leaves a gap for a long one', () => {
    const points = windowed(samplesOf(21, { 0: { commitMeanMs: 2 }, 20: { commitMeanMs: 6 } }));
    expect(points.map(({ commitMeanMs }) => commitMeanMs)).toEqual([...Array(15).fill(2), ...Array(5).fill(null), 6]);
  });

  it('does not carry a rate over missing samples', () => {
    expect(ratesOf(samplesOf(31, { 0: { writesPerSecond: 8 } }).toSpliced(1, 29))).toEqual([8, 0]);
  });

  it('does not round light traffic to zero', () => {
    expect([0, 1 / 30, 0.25, 12.34, 1_234].map(formatMeasure)).toEqual(['0', '0.033', '0.25', '12.3', '1,234']);
  });
});
