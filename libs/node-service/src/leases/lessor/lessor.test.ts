import { describe, expect, it } from 'vitest';
import { SHARE_MS, WORK_PER_STEP } from '@latchkey/scheduler';
import { leaseId } from '@latchkey/state-machine';
import { NO_LEADER, OUTCOME_UNKNOWN, OVERLOADED } from './test-support/local-log.js';
import { LEASE, TTL_MS, world } from './test-support/lessor-world.js';

const OTHER = leaseId('0000000000000002');
const LONG_TTL_MS = 60_000;
/** FAILURE-MODES 40: never later than this after its time. */
const MAX_LATE_MS = 2_000;
/** No renewal waits longer for an entry of another. */
const SHORT_WAIT_MS = 20;

describe('a lease that nobody renews', () => {
  it('ends after its TTL, not before', async () => {
    const { clock, lessor, grant, lives } = world();
    lessor.start(1);
    grant();
    await clock.advance(TTL_MS - 1);
    expect(lives()).toBe(true);
    await clock.advance(MAX_LATE_MS);
    expect(lives()).toBe(false);
  });

  it('ends together with others that are due, in one entry', async () => {
    const { clock, log, lessor, grant } = world();
    lessor.start(1);
    grant(LEASE);
    grant(OTHER);
    await clock.advance(TTL_MS + 1);
    expect(log.proposed.map(({ type }) => type)).toEqual([
      'leaseCheckpoint',
      'leaseCheckpoint',
      'leaseExpire',
      'leaseExpire',
    ]);
  });

  it('is not ended by a node that cannot reach its quorum (FAILURE-MODES 39)', async () => {
    const { clock, log, quorum, lessor, grant, lives } = world();
    lessor.start(1);
    grant();
    quorum.isReachable = false;
    await clock.advance(10 * TTL_MS);
    expect(lives()).toBe(true);
    expect(log.proposed.some(({ type }) => type === 'leaseExpire')).toBe(false);
    quorum.isReachable = true;
    await clock.advance(MAX_LATE_MS);
    expect(lives()).toBe(false);
  });

  it('outlives a leader that counted it in an earlier term', async () => {
    const { clock, log, lessor, grant, lives } = world();
    lessor.start(1);
    grant();
    log.term = 2;
    await clock.advance(TTL_MS + 1);
    expect(log.proposed.some(({ type }) => type === 'leaseExpire')).toBe(true);
    expect(lives()).toBe(true);
  });
});

describe('a renewal', () => {
  it('gives a full TTL from when it came', async () => {
    const { clock, lessor, grant, lives } = world();
    lessor.start(1);
    grant();
    await clock.advance(TTL_MS - 100);
    expect(await lessor.renew([LEASE])).toEqual([{ ttlMs: TTL_MS, remainingMs: TTL_MS }]);
    await clock.advance(TTL_MS - 1);
    expect(lives()).toBe(true);
    await clock.advance(MAX_LATE_MS);
    expect(lives()).toBe(false);
  });

  it('is not acknowledged without a confirmation that began after it came', async () => {
    const { quorum, lessor, grant } = world();
    lessor.start(1);
    grant();
    const before = quorum.confirmations;
    await lessor.renew([LEASE]);
    expect(quorum.confirmations).toBe(before + 1);
    quorum.isReachable = false;
    await expect(lessor.renew([LEASE])).rejects.toMatchObject({ code: 'NO_LEADER' });
  });

  it('never brings a lease back (FAILURE-MODES 41)', async () => {
    const { clock, log, lessor, grant } = world();
    lessor.start(1);
    grant();
    await clock.advance(TTL_MS + 1);
    expect(await lessor.renew([LEASE])).toEqual(['gone']);
    expect(log.machine.lease(LEASE)).toBeNull();
  });

  it('waits for what becomes of an expiry that is on its way, also one whose fate is unknown', async () => {
    const { clock, log, lessor, grant, lives } = world();
    lessor.start(1);
    grant();
    log.failure = { error: OUTCOME_UNKNOWN, isApplied: false };
    await clock.advance(TTL_MS + 1);
    expect(await lessor.renew([LEASE])).toEqual(['ending']);
    log.failure = null;
    await clock.advance(MAX_LATE_MS);
    expect(lives()).toBe(false);
    expect(await lessor.renew([LEASE])).toEqual(['gone']);
  });

  it('is good again after an expiry that was certainly not done', async () => {
    const { clock, log, lessor, grant, lives } = world();
    lessor.start(1);
    grant();
    log.failure = { error: NO_LEADER, isApplied: false };
    await clock.advance(TTL_MS + 1);
    log.failure = null;
    expect(await lessor.renew([LEASE])).toEqual([{ ttlMs: TTL_MS, remainingMs: TTL_MS }]);
    await clock.advance(TTL_MS - 1);
    expect(lives()).toBe(true);
  });

  it('is refused by a node that does not lead', async () => {
    const { lessor } = world();
    await expect(lessor.renew([LEASE])).rejects.toMatchObject({ code: 'NO_LEADER' });
  });

  it('that finds leadership lost while it asks is not acknowledged', async () => {
    const { lessor, grant } = world();
    lessor.start(1);
    grant();
    const renewal = lessor.renew([LEASE]);
    lessor.stop();
    await expect(renewal).rejects.toMatchObject({ code: 'NO_LEADER' });
  });
});

describe('a new leader (FAILURE-MODES 40)', () => {
  it('counts a full TTL from its start', async () => {
    const { clock, log, lessor, grant, lives } = world();
    grant();
    await clock.advance(10 * TTL_MS);
    log.term = 2;
    lessor.start(2);
    await clock.advance(TTL_MS - 1);
    expect(lives()).toBe(true);
    await clock.advance(MAX_LATE_MS);
    expect(lives()).toBe(false);
  });

  it('cannot extend for ever a lease that nobody renews, if each lasts half of what is left', async () => {
    const { clock, log, lessor, grant, lives } = world();
    grant(LEASE, LONG_TTL_MS);
    let elapsedMs = 0;
    for (let term = 1; lives() && elapsedMs < 100 * LONG_TTL_MS; term += 1) {
      log.term = term;
      lessor.start(term);
      const reignMs = LONG_TTL_MS / 2 + 1;
      await clock.advance(reignMs);
      elapsedMs += reignMs;
    }
    expect(lives()).toBe(false);
    expect(elapsedMs).toBeLessThanOrEqual(3 * LONG_TTL_MS);
  });

  it('puts a renewal of a checkpointed lease through the log, so that the next leader counts in full', async () => {
    const { clock, log, lessor, grant } = world();
    lessor.start(1);
    grant(LEASE, LONG_TTL_MS);
    await clock.advance(LONG_TTL_MS / 2 + 1);
    expect(log.machine.lease(LEASE)?.remainingTtlMs).toBe(LONG_TTL_MS / 2);
    await lessor.renew([LEASE]);
    expect(log.machine.lease(LEASE)?.remainingTtlMs).toBeNull();
  });

  it('with standbys, checkpoints only after a minute of silence, and still expires on time', async () => {
    const { clock, log, lessor, grant, lives } = world(true);
    lessor.start(1);
    grant(LEASE, 80_000);
    grant(OTHER, 10_000);
    await clock.advance(10_001);
    expect(lives(OTHER)).toBe(false);
    await lessor.renew([LEASE]);
    await clock.advance(59_999);
    expect(log.proposed.map(({ type }) => type)).toEqual(['leaseExpire']);
    await clock.advance(10_002);
    expect(log.proposed.slice(1)).toMatchObject([{ remainingTtlMs: 20_000 }, { remainingTtlMs: 10_000 }]);
  });

  it('with standbys, ends an abandoned lease although takeovers recur within its TTL', async () => {
    const { clock, log, lessor, grant, lives } = world(true);
    grant(LEASE, 10_000);
    for (const term of [1, 2]) {
      log.term = term;
      lessor.start(term);
      await clock.advance(6_000);
    }
    expect(lives()).toBe(false);
  });

  it('does so too when the renewal comes while the checkpoint is on its way', async () => {
    const { clock, log, lessor, grant } = world();
    lessor.start(1);
    grant(LEASE, LONG_TTL_MS);
    log.failure = { error: OUTCOME_UNKNOWN, isApplied: false };
    await clock.advance(LONG_TTL_MS / 2 + 1);
    log.failure = null;
    await lessor.renew([LEASE]);
    expect(log.proposed.at(-1)).toEqual({ type: 'leaseRenew', leaseId: LEASE });
  });

  it('and also when an earlier renewal has overtaken a checkpoint that is on its way', async () => {
    const { clock, log, slow, lessor, grant } = world();
    lessor.start(1);
    grant(LEASE, LONG_TTL_MS);
    await clock.advance(LONG_TTL_MS / 2 + 1);
    const waiting: (() => void)[] = [];
    slow.waiting = waiting;
    const overtaking = lessor.renew([LEASE]);
    await clock.advance(LONG_TTL_MS / 2 + 1);
    const [renew, checkpoint] = waiting;
    renew?.();
    await overtaking;
    slow.waiting = null;
    await lessor.renew([LEASE]);
    checkpoint?.();
    await clock.settle();
    expect(log.proposed.map(({ type }) => type)).toEqual([
      'leaseCheckpoint',
      'leaseRenew',
      'leaseRenew',
      'leaseCheckpoint',
    ]);
  });
});

describe('a renewal that has to go through the log', () => {
  /** LEASE has a checkpoint; OTHER was granted just now. */
  async function checkpointed() {
    const parts = world();
    const { clock, lessor, grant } = parts;
    lessor.start(1);
    grant(LEASE, LONG_TTL_MS);
    await clock.advance(LONG_TTL_MS / 2 + 1);
    grant(OTHER, LONG_TTL_MS);
    return parts;
  }
  const full = { ttlMs: LONG_TTL_MS, remainingMs: LONG_TTL_MS };

  it('keeps no other renewal of the same question waiting', async () => {
    const { clock, slow, lessor } = await checkpointed();
    const waiting: (() => void)[] = [];
    slow.waiting = waiting;
    const renewals = lessor.renew([LEASE, OTHER]);
    await clock.advance(SHORT_WAIT_MS);
    expect(await renewals).toEqual(['ending', { ttlMs: LONG_TTL_MS, remainingMs: LONG_TTL_MS - SHORT_WAIT_MS }]);
    for (const proceed of waiting) proceed();
    await clock.settle();
    expect(await lessor.renew([LEASE])).toEqual([full]);
  });

  it('is asked for again when the log refuses it, and the others are good', async () => {
    const { log, lessor } = await checkpointed();
    log.failure = { error: OVERLOADED, isApplied: false };
    expect(await lessor.renew([LEASE, OTHER])).toEqual(['ending', full]);
    log.failure = null;
    expect(await lessor.renew([LEASE])).toEqual([full]);
    expect(log.machine.lease(LEASE)?.remainingTtlMs).toBeNull();
  });

  it('is one entry, however often it is asked for until that is applied', async () => {
    const { clock, slow, lessor } = await checkpointed();
    const waiting: (() => void)[] = [];
    slow.waiting = waiting;
    const first = lessor.renew([LEASE]);
    expect(await lessor.renew([LEASE])).toEqual(['ending']);
    await clock.advance(SHORT_WAIT_MS);
    expect(await first).toEqual(['ending']);
    expect(waiting).toHaveLength(1);
  });

  it('does not have to after a checkpoint that was certainly not written', async () => {
    const { clock, log, lessor, grant } = world();
    lessor.start(1);
    grant(LEASE, LONG_TTL_MS);
    log.failure = { error: OVERLOADED, isApplied: false };
    await clock.advance(LONG_TTL_MS / 2 + 1);
    expect(await lessor.renew([LEASE])).toEqual([full]);
    expect(log.proposed.map(({ type }) => type)).toEqual(['leaseCheckpoint']);
  });
});

describe('what is left of a lease', () => {
  it('counts no renewal that the quorum has not confirmed', async () => {
    const { clock, quorum, lessor, grant } = world();
    lessor.start(1);
    grant();
    await clock.advance(TTL_MS / 4);
    quorum.isReachable = false;
    await expect(lessor.renew([LEASE])).rejects.toMatchObject({ code: 'NO_LEADER' });
    expect(lessor.remaining([LEASE])).toEqual([{ ttlMs: TTL_MS, remainingMs: (3 * TTL_MS) / 4 }]);
    quorum.isReachable = true;
    await lessor.renew([LEASE]);
    expect(lessor.remaining([LEASE])).toEqual([{ ttlMs: TTL_MS, remainingMs: TTL_MS }]);
  });

  it('counts none that the log has refused: the next leader goes by the checkpoint', async () => {
    const { clock, log, lessor, grant } = world();
    lessor.start(1);
    grant(LEASE, LONG_TTL_MS);
    await clock.advance(LONG_TTL_MS / 2);
    log.failure = { error: OVERLOADED, isApplied: false };
    await lessor.renew([LEASE]);
    expect(lessor.remaining([LEASE])).toEqual([{ ttlMs: LONG_TTL_MS, remainingMs: LONG_TTL_MS / 2 }]);
  });

  it('is told to who has renewed it without a later renewal that is not confirmed', async () => {
    const { clock, quorum, lessor, grant } = world();
    lessor.start(1);
    grant();
    const confirmed = lessor.renew([LEASE]);
    clock.freeze(TTL_MS / 4);
    const pausing = clock.advance(0);
    quorum.isReachable = false;
    await expect(lessor.renew([LEASE])).rejects.toMatchObject({ code: 'NO_LEADER' });
    await pausing;
    expect(await confirmed).toEqual([{ ttlMs: TTL_MS, remainingMs: (3 * TTL_MS) / 4 }]);
  });
});

describe('a pause of the process (FAILURE-MODES 42)', () => {
  it('ends nothing that was renewed before the quorum was asked again', async () => {
    const { clock, lessor, grant, lives } = world();
    lessor.start(1);
    grant();
    await clock.advance(TTL_MS / 2);
    clock.freeze(TTL_MS);
    const pausing = clock.advance(0);
    // The renewal waited in a socket; it comes while the leader confirms itself.
    const renewal = lessor.renew([LEASE]);
    await pausing;
    expect(await renewal).toEqual([{ ttlMs: TTL_MS, remainingMs: TTL_MS }]);
    await clock.advance(TTL_MS / 2);
    expect(lives()).toBe(true);
  });
});

describe('a new leader of very many leases', () => {
  const ids = Array.from({ length: SHARE_MS * WORK_PER_STEP + 10 }, (_, at) =>
    leaseId((at + 1).toString(16).padStart(16, '0')),
  );

  it('counts them over several turns, without those that end meanwhile, and ends all in time', async () => {
    const { clock, log, lessor } = world();
    log.apply(ids.map((id) => ({ type: 'leaseGrant', leaseId: id, ttlMs: TTL_MS })));
    lessor.start(1);
    expect(lessor.countedLeases).toBe(SHARE_MS * WORK_PER_STEP);
    log.apply(ids.slice(-3).map((id) => ({ type: 'leaseRevoke', leaseId: id })));
    await clock.advance(TTL_MS - 1);
    expect([lessor.countedLeases, log.machine.leaseCount]).toEqual([ids.length - 3, ids.length - 3]);
    for (let round = 0; round < 20; round += 1) await clock.advance(MAX_LATE_MS / 20);
    expect([lessor.countedLeases, log.machine.leaseCount]).toEqual([0, 0]);
  });

  it('stops counting when it steps down', async () => {
    const { clock, log, lessor } = world();
    log.apply(ids.map((id) => ({ type: 'leaseGrant', leaseId: id, ttlMs: TTL_MS })));
    lessor.start(1);
    lessor.stop();
    await clock.advance(TTL_MS + MAX_LATE_MS);
    expect([log.proposed, log.machine.leaseCount]).toEqual([[], ids.length]);
  });
});
