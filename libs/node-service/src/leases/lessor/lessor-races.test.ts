import { WORK_PER_STEP } from '@latchkey/scheduler';
import { leaseId, type Command } from '@latchkey/state-machine';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LEASE, TTL_MS, world } from './test-support/lessor-world.js';
import { OUTCOME_UNKNOWN, OVERLOADED } from './test-support/local-log.js';

const OTHER = leaseId('0000000000000002');
const CHECKPOINT: Command = { type: 'leaseCheckpoint', leaseId: LEASE, remainingTtlMs: 400, lessorTerm: 1 };
const REVOKE: Command = { type: 'leaseRevoke', leaseId: LEASE };
const retime = (ttlMs: number): Command => ({ type: 'leaseRetime', leaseId: LEASE, ttlMs, unchangedSince: null });

function leading(ttlMs: number = TTL_MS): ReturnType<typeof world> {
  const parts = world();
  parts.lessor.start(1);
  parts.grant(LEASE, ttlMs);
  return parts;
}

describe('a new TTL', () => {
  it.each([200, 5_000])('of %i ms is promised at once, and counts from its entry', async (ttlMs) => {
    const { clock, log, lessor, lives } = leading();
    await clock.advance(100);
    log.apply([retime(ttlMs)]);
    expect(lessor.remaining([LEASE, OTHER])).toEqual([{ ttlMs, remainingMs: ttlMs }, null]);
    await clock.advance(ttlMs - 1);
    expect(lives()).toBe(true);
    await clock.advance(1);
    expect(lives()).toBe(false);
  });

  it('after a checkpoint is promised only once the lessor has renewed it with a quorum', async () => {
    const { clock, log, lessor, quorum } = leading();
    quorum.isReachable = false;
    log.apply([CHECKPOINT, retime(5_000)]);
    expect(lessor.remaining([LEASE])).toEqual(['ending']);
    await clock.advance(500);
    expect(lessor.remaining([LEASE])).toEqual([{ ttlMs: 5_000, remainingMs: 500 }]);
    quorum.isReachable = true;
    await clock.advance(250);
    expect(lessor.remaining([LEASE])).toEqual([{ ttlMs: 5_000, remainingMs: 4_800 }]);
  });

  it.each(['a renewal', 'a new term', 'a step-down'])(
    'after a checkpoint is not renewed by the lessor after %s',
    async (event) => {
      const { clock, log, lessor, quorum } = leading();
      log.apply([CHECKPOINT, retime(5_000)]);
      if (event === 'a renewal') await lessor.renew([LEASE]);
      else if (event === 'a new term') lessor.start(2);
      else lessor.stop();
      const { confirmations } = quorum;
      await clock.advance(500);
      expect(quorum.confirmations).toBe(confirmations);
    },
  );
});

it('checkpoints each live lease once, also if they need two entries', async () => {
  const { clock, log } = leading();
  const ids = Array.from({ length: 513 }, (_, index) => leaseId(String(index + 2).padStart(16, '0')));
  log.apply([REVOKE, ...ids.map((id): Command => ({ type: 'leaseGrant', leaseId: id, ttlMs: TTL_MS }))]);
  const sizes: number[] = [];
  log.onApply(({ outcomes }) => sizes.push(outcomes.length));
  await clock.advance(TTL_MS / 2);
  expect(sizes).toEqual([512, 1]);
});

it('looks at no more leases in one turn than a step allows', async () => {
  const { clock, log } = leading();
  const ids = Array.from({ length: WORK_PER_STEP }, (_, index) => leaseId(String(index + 2).padStart(16, '0')));
  log.apply(ids.map((id): Command => ({ type: 'leaseGrant', leaseId: id, ttlMs: TTL_MS })));
  await clock.advance(TTL_MS / 2);
  expect(log.proposed.length).toBe(WORK_PER_STEP);
  await clock.advance(1);
  expect(log.proposed.length).toBe(WORK_PER_STEP + 1);
});

it('has no timer while it counts no lease', async () => {
  const { clock, lives } = leading(500);
  await clock.advance(500);
  expect([lives(), clock.armedTimerCount]).toEqual([false, 0]);
});

it.each(['an expiry', 'a checkpoint'])(
  'leaves a bug in %s uncaught, so that it does not pass for a lost leadership',
  async (step) => {
    const listeners = process.listeners('unhandledRejection');
    const uncaught: unknown[] = [];
    process.removeAllListeners('unhandledRejection').on('unhandledRejection', (error) => uncaught.push(error));
    onTestFinished(() => {
      process.removeAllListeners('unhandledRejection');
      for (const listener of listeners) process.on('unhandledRejection', listener);
    });
    const { clock, log, quorum } = leading(step === 'an expiry' ? 500 : TTL_MS);
    const bug = new TypeError('a bug');
    const fail = (): never => {
      throw bug;
    };
    if (step === 'an expiry') quorum.whileAsked = fail;
    else log.propose = fail;
    await clock.advance(500);
    await new Promise((resolve) => setImmediate(resolve));
    expect(uncaught).toEqual([bug]);
  },
);

describe('the time of an expiry', () => {
  it('is not put off by entries that come faster than the shortest timer', async () => {
    const { clock, log, grant, lives } = leading(500);
    grant(OTHER);
    await clock.advance(499);
    for (let count = 0; count < 6; count += 1) {
      await clock.advance(0.5);
      log.apply([{ type: 'leaseRenew', leaseId: OTHER }]);
    }
    expect(lives()).toBe(false);
  });

  it.each([
    ['before', 100],
    ['after', 950],
  ])('is moved by a new TTL %s the deadline, and the expiry is proposed once', async (_, atMs) => {
    const { clock, log, quorum } = leading(900);
    quorum.isReachable = false;
    await clock.advance(atMs);
    log.apply([retime(200)]);
    await clock.advance(1_200 - atMs);
    quorum.isReachable = true;
    await clock.advance(100);
    expect(log.proposed.map(({ type }) => type)).toEqual(['leaseExpire']);
  });
});

describe('an expiry', () => {
  it.each(['a revocation', 'a step-down'])('is not proposed after %s while the quorum was asked', async (event) => {
    const { clock, log, lessor, quorum } = leading(500);
    quorum.whileAsked = () => (event === 'a revocation' ? log.apply([REVOKE]) : lessor.stop());
    await clock.advance(1_000);
    expect([quorum.confirmations, log.proposed]).toEqual([1, []]);
  });

  it('that waited for the quorum is put off by a renewal, for one TTL', async () => {
    const { clock, log, lessor, quorum, lives } = leading(500);
    const { lastApplied } = log.machine;
    quorum.isReachable = false;
    await clock.advance(500);
    quorum.isReachable = true;
    await lessor.renew([LEASE]);
    await clock.advance(499);
    expect(log.machine.lastApplied).toBe(lastApplied);
    await clock.advance(1);
    expect(lives()).toBe(false);
  });

  it('with an unknown outcome lets no renewal succeed, although its repeat was refused', async () => {
    const { clock, log, lessor, lives } = leading(500);
    log.failure = { error: OUTCOME_UNKNOWN, isApplied: false };
    await clock.advance(500);
    log.failure = { error: OVERLOADED, isApplied: false };
    await clock.advance(50);
    const responses = await lessor.renew([LEASE]);
    log.apply(log.proposed.slice(0, 1));
    expect([responses, lives()]).toEqual([['ending'], false]);
  });

  it('waits for the one in flight', async () => {
    const { clock, slow, grant } = leading(500);
    grant(OTHER, 600);
    slow.waiting = [];
    await clock.advance(600);
    expect(slow.waiting).toHaveLength(1);
  });

  it('that the log has refused keeps no renewal waiting', async () => {
    const { clock, log, lessor } = leading(500);
    log.term = 2;
    await clock.advance(500);
    expect(await lessor.renew([LEASE])).toEqual([{ ttlMs: 500, remainingMs: 500 }]);
  });

  it('in flight lets no renewal succeed', async () => {
    const { clock, lessor, slow } = leading(500);
    slow.waiting = [];
    await clock.advance(500);
    expect(await lessor.renew([LEASE])).toEqual(['ending']);
  });

  it.each([
    [OUTCOME_UNKNOWN, 'ending'],
    [OVERLOADED, { ttlMs: 500, remainingMs: 500 }],
  ])('that fails with %s makes a renewal %j', async (error, response) => {
    const { clock, log, lessor, lives } = leading(500);
    log.failure = { error, isApplied: false };
    await clock.advance(500);
    expect(await lessor.renew([LEASE])).toEqual([response]);
    log.failure = null;
    await clock.advance(100);
    expect(lives()).toBe(response !== 'ending');
  });

  it('that the log refuses is repeated after a pause, and none follows the end', async () => {
    const { clock, log, lives } = leading(500);
    log.term = 2;
    await clock.advance(520);
    log.term = 1;
    await clock.advance(1_000);
    expect([lives(), log.proposed.length]).toEqual([false, 2]);
  });
});

describe('a renewal is not acknowledged', () => {
  it('if it met an expiry that has failed since', async () => {
    const { clock, log, lessor, slow, grant } = leading(500);
    grant(OTHER, 900);
    // The batch then waits for the entry that renews the other lease.
    log.apply([{ type: 'leaseCheckpoint', leaseId: OTHER, remainingTtlMs: 800, lessorTerm: 1 }]);
    slow.waiting = [];
    await clock.advance(500);
    const renewing = lessor.renew([LEASE, OTHER]);
    log.failure = { error: OVERLOADED, isApplied: false };
    slow.waiting.shift()?.();
    await clock.advance(20);
    expect(await renewing).toEqual(['ending', 'ending']);
  });

  it('while a checkpoint is in flight behind the previous renewal', async () => {
    const { clock, log, lessor, slow } = leading(2_000);
    log.apply([CHECKPOINT]);
    slow.waiting = [];
    await Promise.all([lessor.renew([LEASE]), clock.advance(1_000)]);
    slow.waiting.shift()?.();
    await clock.settle();
    const [responses] = await Promise.all([lessor.renew([LEASE]), clock.advance(20)]);
    expect(responses).toEqual(['ending']);
  });
});

describe('a new leader', () => {
  it.each([
    [[], []],
    [[CHECKPOINT], ['leaseRenew']],
  ])('renews through the log only after a checkpoint: %#', async (before, proposed) => {
    const { log, lessor } = leading();
    for (const command of before) log.apply([command]);
    lessor.start(1);
    await lessor.renew([LEASE]);
    expect(log.proposed.map(({ type }) => type)).toEqual(proposed);
  });

  it('knows which holders have reached it, and when they are more than half', async () => {
    const { clock, lessor, grant } = leading();
    grant(OTHER);
    lessor.start(1);
    await clock.advance(10);
    for (const id of [LEASE, OTHER]) {
      expect([lessor.hasHeardFromMost, lessor.isRenewedSince(id, 0)]).toEqual([false, false]);
      await lessor.renew([id]);
    }
    expect([lessor.hasHeardFromMost, lessor.isRenewedSince(LEASE, 0)]).toEqual([true, true]);
    lessor.stop();
    expect([lessor.hasHeardFromMost, lessor.isRenewedSince(LEASE, 0), lessor.countedLeases]).toEqual([false, false, 0]);
  });
});
