import type { ReplicaStatus } from '@latchkey/replica';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { FollowerCheck } from './follower-check.js';

it.each([
  { writeDelayMs: 0, patienceMs: 3_000 },
  { writeDelayMs: 2_500, patienceMs: 5_000 },
])('waits $patienceMs ms for a barrier if a write takes $writeDelayMs ms', async ({ writeDelayMs, patienceMs }) => {
  const clock = new VirtualClock();
  // Only the members that the code under test reads.
  const status = { nodeId: 'n2', leaderId: 'n1', writeDelayMs } as unknown as ReplicaStatus;
  const check = new FollowerCheck({
    clock,
    replica: { status: () => status, readBarrier: () => new Promise(() => undefined) },
    settings: { electionTimeoutMs: 1_000 },
    logger: { info: () => undefined, warn: () => undefined },
  });
  check.start();
  await clock.advance(patienceMs);
  expect(check.refusal()).toBeNull();
  await clock.advance(1_000);
  expect(check.refusal()).toMatchObject({ code: 'NOT_LEADER' });
});
