import type { LockHold } from '@latchkey/contracts';
import { expect, it } from 'vitest';
import { crashDelayMs } from './crash-delay.js';

const TTL_MS = 10_000;
const holdOf = (
  fencingToken: number,
  endedAtMs: number | null = null,
  endReason: LockHold['endReason'] = null,
): LockHold => ({
  lease: '',
  owner: null,
  mode: 'exclusive',
  fencingToken,
  acquiredAtMs: 0,
  endedAtMs,
  endReason,
});

it('clears the partitions that only shared a process with the one that kills it', () => {
  const histories = Array.from({ length: 20 }, (): LockHold[] => []);
  let delays: number[] = [];
  for (let token = 0; token < 1_200; token += 100) {
    delays = histories.map((holds, index) => crashDelayMs([holdOf(token + index), ...holds], TTL_MS));
    for (const [index, holds] of histories.entries())
      holds.unshift(holdOf(token + index, Number(delays[0]) + TTL_MS * 0.8, 'expired'));
  }
  expect(delays[0]).toBeGreaterThanOrEqual(150_000);
  expect(delays[0]).toBeLessThan(300_000);
  expect(delays.slice(1)).toEqual(Array(19).fill(0));
});

it.each([
  ['forced', 1, false],
  ['released', 20_000, false],
  ['released', 1, true],
] as const)('after a hold that was %s in %i ms, delays: %s', (reason, heldMs, delays) => {
  const crashes = [3, 2, 1].map((token) => holdOf(token, TTL_MS, 'expired'));
  expect(crashDelayMs([holdOf(5), holdOf(4, heldMs, reason), ...crashes], TTL_MS) > 0).toBe(delays);
});
