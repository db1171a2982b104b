import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import type { ClientResult, ErrorBody } from '@latchkey/contracts';
import { answerQuestion, LeaseClient, Lessor } from '../leases/lessor/index.js';
import { leaseId, MAX_LEASES } from '@latchkey/state-machine';
import { LocalLog, NO_LEADER } from '../leases/lessor/test-support/local-log.js';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { leaseIdOfKey } from '../leases/new-lease-id.js';
import { RequestExecutor, type ExecutorParts } from './request-executor.js';
import { OPEN_ACCESS } from '../test-support/open-access.js';

const TTL_MS = 10_000;
const KEY = 'worker-7';
const LEASE = leaseIdOfKey(KEY);
/** After the first grant, when little is left of the lease. */
const LATE_MS = 9_000;

/** Sets up a node that must ask the leader how long a lease has left. */
function world() {
  const clock = new VirtualClock();
  const log = new LocalLog();
  const { propose } = log;
  const lessor = new Lessor({ clock, reader: log.machine, propose, confirmLeadership: async () => undefined });
  const leader = { isThere: true };
  const leases = new LeaseClient({
    clock,
    lives: (leaseId) => log.machine.lease(leaseId) !== null,
    readBarrier: async () => undefined,
    askLeader: async (question) => {
      if (!leader.isThere) throw NO_LEADER;
      return answerQuestion(lessor, question);
    },
  });
  log.onApply((result) => {
    lessor.applied(result.leaseChanges);
    leases.applied(result);
  });
  lessor.start(log.term);
  // A grant needs no more of the executor.
  const executor = new RequestExecutor({
    access: OPEN_ACCESS,
    random: { integer: randomInt, bytes: randomBytes, uuid: randomUUID },
    proposer: { propose, isGated: () => false },
    leases,
    clock,
    reader: log.machine,
  } as unknown as ExecutorParts); // Only the members that the code under test reads.
  const grant = async () => {
    const answers: (ClientResult | ErrorBody)[] = [];
    executor.execute(
      [{ id: 1, request: { op: 'leaseGrant', ttlMs: TTL_MS } }],
      { type: 'idempotencyKey', idempotencyKey: KEY },
      {
        succeed: (_id, result) => answers.push(result),
        fail: (_id, error) => answers.push(error),
        waits: () => undefined,
      },
    );
    await clock.settle();
    return answers;
  };
  return { clock, log, leader, leases, grant };
}

describe('a grant of a lease', () => {
  it('promises the whole TTL', async () => {
    const { leases, grant } = world();
    expect(await grant()).toMatchObject([{ id: LEASE, remainingMs: TTL_MS }]);
    expect(leases.knownRemainingMs(LEASE)).toBe(TTL_MS);
  });

  it('that is repeated promises what is left of the lease, also to later requests', async () => {
    const { clock, leases, grant } = world();
    await grant();
    await clock.advance(LATE_MS);
    expect(await grant()).toMatchObject([{ id: LEASE, ttlMs: TTL_MS, remainingMs: TTL_MS - LATE_MS }]);
    expect(leases.knownRemainingMs(LEASE)).toBe(TTL_MS - LATE_MS);
  });

  it('that is repeated after the end of the lease says so', async () => {
    const { clock, grant } = world();
    await grant();
    await clock.advance(2 * TTL_MS);
    expect(await grant()).toMatchObject([{ code: 'LEASE_NOT_FOUND' }]);
  });

  it('that found no room is granted, once, when it is repeated after another lease has ended', async () => {
    const { clock, log, grant } = world();
    const others = Array.from({ length: MAX_LEASES }, (_, number) =>
      leaseId((number + 1).toString(16).padStart(16, '0')),
    );
    log.apply(others.map((id) => ({ type: 'leaseGrant', leaseId: id, ttlMs: TTL_MS })));
    expect(await grant()).toMatchObject([
      { code: 'TOO_MANY', retry: 'safe', message: expect.stringContaining('100000 leases') },
    ]);
    log.apply(others.slice(0, 2).map((id) => ({ type: 'leaseRevoke', leaseId: id })));
    expect(await grant()).toMatchObject([{ id: LEASE, remainingMs: TTL_MS }]);
    await clock.advance(1);
    expect(await grant()).toMatchObject([{ id: LEASE, ttlMs: TTL_MS, remainingMs: TTL_MS - 1 }]);
  });

  it('that is repeated while there is no leader fails with UNAVAILABLE, and is safe to retry', async () => {
    const { leader, grant } = world();
    await grant();
    leader.isThere = false;
    expect(await grant()).toMatchObject([{ code: 'UNAVAILABLE', retry: 'safe' }]);
  });
});
