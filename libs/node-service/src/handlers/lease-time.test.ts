import { leaseId, type Command } from '@latchkey/state-machine';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { answerQuestion, LeaseClient, Lessor } from '../leases/lessor/index.js';
import { LocalLog } from '../leases/lessor/test-support/local-log.js';
import type { HandlerParts } from './handler.js';
import type { RunCall } from '../call/call.js';
import { retimeLease } from './lease-time.js';

const ID = leaseId('0000000000000001');
const TTL_MS = 2_000;
const NEW_TTL_MS = 60_000;
const COMMIT_MS = 10;

/** Extends a lease at this age, on a log that is slow enough for the lessor to propose an entry behind the extension. */
async function extendAt(ageMs: number, isRenewed: boolean = true) {
  const [clock, log] = [new VirtualClock(), new LocalLog()];
  const reader = log.machine;
  const done = async (): Promise<void> => undefined;
  const propose = (commands: readonly Command[]) =>
    new Promise((resolve) => void clock.setTimer(COMMIT_MS, () => resolve(log.apply(commands))));
  const lessor = new Lessor({ clock, reader, propose, confirmLeadership: done });
  const leases = new LeaseClient({
    clock,
    lives: (id) => reader.lease(id) !== null,
    readBarrier: done,
    askLeader: (question) => answerQuestion(lessor, question),
  });
  log.onApply(({ leaseChanges }) => lessor.applied(leaseChanges));
  lessor.start(log.term);
  log.apply([{ type: 'leaseGrant', leaseId: ID, ttlMs: TTL_MS }]);
  await clock.advance(ageMs);
  // Only the members that the code under test reads.
  const parts = {
    reader,
    leases,
    clock,
    config: { proposer: { propose } },
    readBarrier: done,
  } as unknown as HandlerParts;
  const command = { type: 'leaseRetime', leaseId: ID, ttlMs: NEW_TTL_MS, unchangedSince: null } as const;
  const response = !isRenewed
    ? propose([command])
    : retimeLease(parts, { id: ID, ttlMs: NEW_TTL_MS }, {} as RunCall).catch((error: unknown) => error);
  await clock.advance(20 * COMMIT_MS);
  return { response: await response, lease: reader.lease(ID), left: lessor.remaining([ID])[0] };
}

it('a new TTL is not acknowledged if an expiry follows it in the log', async () => {
  expect(await extendAt(TTL_MS - 1)).toMatchObject({ response: { body: { code: 'LEASE_NOT_FOUND' } }, lease: null });
});

it('a new TTL is left in full to the next leader, although a checkpoint follows it in the log', async () => {
  expect(await extendAt(TTL_MS / 2 - 1)).toMatchObject({
    response: { ttlMs: NEW_TTL_MS },
    lease: { ttlMs: NEW_TTL_MS, remainingTtlMs: null },
  });
});

it('a new TTL is reported, although the node that asked for it has died', async () => {
  const { left } = await extendAt(TTL_MS * 0.6, false);
  expect(left).toMatchObject({ remainingMs: expect.closeTo(NEW_TTL_MS, -3) });
});
