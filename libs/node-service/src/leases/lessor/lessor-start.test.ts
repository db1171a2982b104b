import { schedulerOf, SHARE_MS } from '@latchkey/scheduler';
import { leaseId, type Command } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { timedEnter } from '../../../../state-machine/src/test-support/lock-commands.js';
import { LEASE, TTL_MS, world } from './test-support/lessor-world.js';

const OTHER = leaseId('0000000000000002');

/** A leader whose first turn had no time left to count the lease that it inherits. */
function starting(): ReturnType<typeof world> {
  const parts = world();
  parts.grant();
  schedulerOf(parts.clock).charge(SHARE_MS);
  parts.lessor.start(1);
  expect(parts.lessor.countedLeases).toBe(0);
  return parts;
}

describe('a leader that has not counted its leases yet', () => {
  it.each<readonly [Command, number]>([
    [{ type: 'leaseRetime', leaseId: LEASE, ttlMs: 200, unchangedSince: null }, 200],
    [{ type: 'leaseRetime', leaseId: LEASE, ttlMs: 5_000, unchangedSince: null }, 5_000],
    [{ type: 'leaseCheckpoint', leaseId: LEASE, remainingTtlMs: 400, lessorTerm: 1 }, 400],
    [{ type: 'leaseRenew', leaseId: LEASE }, TTL_MS],
  ])('applies %j, and ends the lease after %i ms', async (command, afterMs) => {
    const { clock, log, lives } = starting();
    log.apply([command]);
    await clock.advance(afterMs - 1);
    expect(lives()).toBe(true);
    await clock.advance(1);
    expect(lives()).toBe(false);
  });

  it('renews a lease with a new TTL at once, without a log entry', async () => {
    const { log, lessor } = starting();
    log.apply([{ type: 'leaseRetime', leaseId: LEASE, ttlMs: 200, unchangedSince: null }]);
    expect(await lessor.renew([LEASE])).toEqual([{ ttlMs: 200, remainingMs: 200 }]);
    expect(log.proposed).toEqual([]);
  });

  it('does not take a new lease for an inherited one', async () => {
    const { clock, lessor, grant } = starting();
    grant(OTHER);
    await clock.settle();
    await lessor.renew([LEASE]);
    expect(lessor.hasHeardFromMost).toBe(true);
  });
});

it('a new leader expects no renewal of a timed hold', async () => {
  const { log, lessor, grant } = world();
  grant();
  log.apply([timedEnter('a', 1, 11)]);
  lessor.start(1);
  await lessor.renew([LEASE]);
  expect([lessor.countedLeases, lessor.hasHeardFromMost]).toEqual([2, true]);
});
