import { expect, it } from 'vitest';
import { RecentWrites } from './recent-writes.js';

it('summarizes the writes of the last five minutes only', () => {
  let nowMs = 0;
  const writes = new RecentWrites({ nowMs: () => nowMs });
  writes.add(398);
  nowMs = 200_000;
  writes.add(2);
  expect(writes.latency()).toEqual({ writes: 2, slowWrites: 1, meanMs: 200, maxMs: 398 });
  nowMs = 300_000;
  expect(writes.latency()).toEqual({ writes: 1, slowWrites: 0, meanMs: 2, maxMs: 2 });
  nowMs = 500_000;
  expect(writes.latency()).toEqual({ writes: 0, slowWrites: 0, meanMs: 0, maxMs: 0 });
});
