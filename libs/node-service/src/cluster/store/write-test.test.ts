import type { ReplicaStatus } from '@latchkey/replica';
import { expect, it } from 'vitest';
import { WriteTest } from './write-test.js';

it.each([
  { writeDelayMs: 2, limitMs: 5_000 },
  { writeDelayMs: 2_500, limitMs: 25_000 },
])('reports a test that hangs after $limitMs ms if a write takes $writeDelayMs ms', ({ writeDelayMs, limitMs }) => {
  let nowMs = 0;
  const test = new WriteTest({
    store: { testWrite: () => new Promise(() => undefined) },
    // Only the members that the code under test reads.
    replica: { status: () => ({ phase: 'running', writeDelayMs }) as ReplicaStatus },
    clock: { nowMs: () => nowMs },
  });
  test.request();
  nowMs = limitMs - 1;
  expect(test.problems()).toEqual([]);
  expect(test.ageMs).toBeNull();
  nowMs = limitMs;
  expect(test.problems()).toEqual([expect.stringContaining('has not finished')]);
});
