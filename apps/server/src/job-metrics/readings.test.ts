import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { expose } from './exposition.js';
import { MAX_AGE_MS, MAX_WAIT_MS, Readings, REUSE_MS } from './readings.js';
import type { Reading } from './take-reading.js';

let node: { index: number; delayMs: number; isBroken: boolean; takenCount: number; warnings: string[] };
let readings: Readings<Reading>;

beforeEach(() => {
  vi.useFakeTimers();
  node = { index: 1, delayMs: 10, isBroken: false, takenCount: 0, warnings: [] };
  const take = async (): Promise<Reading> => {
    const revision = node.index;
    node.takenCount += 1;
    await new Promise((resolve) => setTimeout(resolve, node.delayMs));
    if (node.isBroken) throw new Error('out of memory');
    return { revision, summaries: [], isComplete: true };
  };
  readings = new Readings({
    subject: 'the state of jobs and partitions',
    take,
    appliedIndex: () => node.index,
    logger: { warn: (text) => node.warnings.push(text) },
  });
});
afterEach(() => void vi.useRealTimers());

async function revisionWithin(ms: number): Promise<number | undefined> {
  const [reading] = await Promise.all([readings.current(), vi.advanceTimersByTimeAsync(ms)]);
  return reading?.revision;
}

it('shares a reading between scrapes, but not one from before a change or a while ago', async () => {
  const early = [readings.current(), readings.current()];
  await vi.advanceTimersByTimeAsync(1);
  node.index = 2;
  const late = [readings.current(), readings.current()];
  await vi.advanceTimersByTimeAsync(20);
  expect((await Promise.all([...early, ...late])).map((each) => each?.revision)).toEqual([1, 1, 2, 2]);
  expect([await revisionWithin(REUSE_MS), node.takenCount]).toEqual([2, 2]);
  expect([await revisionWithin(REUSE_MS), node.takenCount]).toEqual([2, 3]);
});

it('gives the previous reading while a new one is slow, until that is too old', async () => {
  await revisionWithin(10);
  Object.assign(node, { index: 2, delayMs: 2 * MAX_AGE_MS });
  expect(await revisionWithin(MAX_WAIT_MS)).toBe(1);
  await vi.advanceTimersByTimeAsync(MAX_AGE_MS);
  expect(await revisionWithin(MAX_WAIT_MS)).toBeUndefined();
});

it('shows a failure instead of old or empty values, logs it once, and recovers', async () => {
  await revisionWithin(REUSE_MS);
  node.isBroken = true;
  expect([await revisionWithin(REUSE_MS), await revisionWithin(REUSE_MS)]).toEqual([undefined, undefined]);
  expect(node.warnings).toEqual([expect.stringContaining('out of memory')]);
  expect(String(Buffer.concat(await expose(null, () => true))).match(/^\w.*/gm)).toEqual([
    'latchkey_job_status_complete 0',
  ]);
  node.isBroken = false;
  expect(await revisionWithin(REUSE_MS)).toBe(1);
});
