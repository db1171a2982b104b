import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { Inflow, onSlowInflow } from './inflow.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function follow() {
  const reports: number[] = [];
  onTestFinished(onSlowInflow((forMs) => reports.push(forMs)));
  return { reports, inflow: new Inflow() };
}

it('does not report messages that arrive quickly, however many there are', () => {
  const { reports, inflow } = follow();
  for (let count = 0; count < 100; count += 1) {
    inflow.continues();
    vi.advanceTimersByTime(40);
    inflow.ends();
  }
  vi.advanceTimersByTime(1_000);
  expect(reports).toEqual([]);
});

it('reports a message that stalls after its first part for a second, and again when it continues', () => {
  const { reports, inflow } = follow();
  inflow.continues();
  vi.advanceTimersByTime(5_000);
  expect([reports.at(-1), vi.getTimerCount()]).toEqual([1_000, 0]);
  inflow.continues();
  vi.advanceTimersByTime(50);
  expect(reports.at(-1)).toBe(5_050);
});
