import { describe, expect, it } from 'vitest';
import { errorBody } from '@latchkey/contracts';
import { atOnce } from '@latchkey/scheduler';
import { NO_LEADER, OUTCOME_UNKNOWN } from '../leases/lessor/test-support/local-log.js';
import { codeOf, HOLDER, NAME, WAIT_MS, WAITER, world } from './test-support/lock-world.js';

const LONG_OUTAGE_MS = 10_000;

describe('acquiring a lock', () => {
  it('that is free answers at once, with a token and what is left of the lease', () => {
    const { log, acquire } = world();
    const { answers } = acquire(HOLDER);
    expect(answers).toEqual([
      { granted: { revision: log.machine.revision, fencingToken: log.machine.revision, remainingMs: 777 } },
    ]);
  });

  it('that is held, without waiting, names the holder', () => {
    const { acquire } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER, 0);
    expect(answers).toMatchObject([
      {
        failed: {
          code: 'LOCK_HELD',
          retry: 'safe',
          details: { holder: { lease: HOLDER, owner: { job: HOLDER }, mode: 'exclusive' } },
        },
      },
    ]);
  });

  it('that is free, but promised to an earlier request for two locks, says so', () => {
    const { ask } = world();
    const tryFor = (name: string, ...otherNames: string[]) =>
      ask(WAITER, { name, otherNames, caller: 'late', waitMs: 0 }).answers.map(
        (answer) => 'failed' in answer && [answer.failed.code, answer.failed.details['waiting']],
      );
    ask(HOLDER, { name: 'held', caller: 'holder' });
    ask(HOLDER, { name: 'promised', otherNames: ['held'], caller: 'early' });
    const [awaited, held] = [[['LOCK_HELD', true]], [['LOCK_HELD', undefined]]];
    expect([tryFor('promised'), tryFor('free', 'promised'), tryFor('held')]).toEqual([awaited, awaited, held]);
    expect([tryFor('held', 'promised'), tryFor('promised', 'held')]).toEqual([held, awaited]);
  });

  it.each([
    ['UNAUTHENTICATED', true, true],
    ['UNAUTHENTICATED', false, false],
    ['PERMISSION_DENIED', true, false],
  ] as const)('after %s, with signsInAgain %s, keeps its place: %s', async (code, signsInAgain, isKept) => {
    const { clock, log, rights, acquire, ask } = world();
    acquire(HOLDER);
    const { acquisition, answers } = ask(WAITER, { signsInAgain });
    rights.denial = errorBody(code, 'denied');
    acquisition.recheck();
    await clock.settle();
    expect([codeOf(answers), log.machine.queueEntry('locks', NAME, WAITER) !== null]).toEqual([[code], isKept]);
  });

  it('waits its turn and is told once', () => {
    const { waiters, acquire, release } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER);
    expect(answers).toEqual([]);
    release(HOLDER);
    expect(codeOf(answers)).toEqual(['granted']);
    expect(waiters.size).toBe(0);
  });

  it('gives up after its time and leaves the queue', async () => {
    const { clock, log, acquire } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER, WAIT_MS);
    await clock.advance(WAIT_MS - 1);
    expect(answers).toEqual([]);
    await clock.advance(1);
    expect(codeOf(answers)).toEqual(['LOCK_WAIT_TIMEOUT']);
    expect(log.machine.queueEntry('locks', NAME, WAITER)).toBeNull();
  });

  it('keeps a grant that came before it could leave', async () => {
    const { clock, log, acquire, release } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER, WAIT_MS);
    const original = log.propose;
    log.propose = async (commands, origin) => {
      release(HOLDER);
      return original(commands, origin);
    };
    await clock.advance(WAIT_MS);
    expect(codeOf(answers)).toEqual(['granted']);
  });

  it('that is cancelled leaves the queue', async () => {
    const { clock, log, acquire } = world();
    acquire(HOLDER);
    const { acquisition, answers } = acquire(WAITER);
    acquisition.cancel();
    await clock.settle();
    expect(codeOf(answers)).toEqual(['CANCELLED']);
    expect(log.machine.queueEntry('locks', NAME, WAITER)).toBeNull();
  });

  it.each([
    ['is cancelled', 'CANCELLED', undefined],
    ['has had its time', 'LOCK_WAIT_TIMEOUT', WAIT_MS],
  ])('that %s leaves its place to a repetition of itself', async (_case, code, waitMs) => {
    const { clock, acquire, release } = world();
    acquire(HOLDER);
    const first = acquire(WAITER, waitMs);
    const repetition = acquire(WAITER);
    if (waitMs === undefined) first.acquisition.cancel();
    await clock.advance(WAIT_MS);
    expect(codeOf(first.answers)).toEqual([code]);
    release(HOLDER);
    expect(codeOf(repetition.answers)).toEqual(['granted']);
  });

  it('whose client is cut off keeps its place, for the client to find again elsewhere', async () => {
    const { clock, log, waiters, acquire } = world();
    acquire(HOLDER);
    const { acquisition, answers } = acquire(WAITER, WAIT_MS);
    acquisition.abandon();
    await clock.advance(2 * WAIT_MS);
    expect(answers).toEqual([]);
    expect(waiters.size).toBe(0);
    expect(log.machine.queueEntry('locks', NAME, WAITER)).not.toBeNull();
  });

  it('answers a repetition by the place as it is now, not by the outcome of the first attempt', () => {
    const { log, acquire, release } = world();
    acquire(HOLDER);
    acquire(WAITER);
    release(HOLDER);
    const token = log.machine.queueEntry('locks', NAME, WAITER)?.record.createRevision;
    const { acquisition, answers } = acquire(WAITER);
    // What the first attempt was answered, kept for exactly-once.
    acquisition.entered({
      type: 'queued',
      revision: log.machine.revision,
      createRevision: log.machine.revision,
      position: 1,
    });
    expect(answers).toMatchObject([{ granted: { fencingToken: token } }]);
  });

  it('ends when its lease does', () => {
    const { log, acquire } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER);
    log.apply([{ type: 'leaseRevoke', leaseId: WAITER }]);
    expect(codeOf(answers)).toEqual(['LEASE_NOT_FOUND']);
  });

  it('ends when somebody else gives its place up', () => {
    const { acquire, release } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER);
    release(WAITER);
    expect(codeOf(answers)).toEqual(['LOCK_NOT_HELD']);
  });

  it.each([
    ['nobody knows whether it left', { error: OUTCOME_UNKNOWN, isApplied: true }],
    ['it certainly has not left', { error: NO_LEADER, isApplied: false }],
  ])('says that it may be granted yet when its time is over and %s', async (_case, failure) => {
    const { clock, log, acquire } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER, WAIT_MS);
    log.failure = failure;
    await clock.advance(WAIT_MS);
    expect(answers).toMatchObject([
      { failed: { code: 'OUTCOME_UNKNOWN', message: expect.stringContaining('release it') } },
    ]);
  });
});

describe('a request whose place an earlier one of the same lease gives up', () => {
  it.each(['while it waits', 'before it hears that it has one'])('%s is told to ask again, and waits then', (when) => {
    const { acquire, release, leave } = world();
    acquire(HOLDER);
    acquire(WAITER).acquisition.abandon();
    const { answers } = acquire(WAITER, undefined, when === 'while it waits' ? undefined : () => leave(WAITER));
    leave(WAITER);
    expect(answers).toMatchObject([{ failed: { code: 'LOCK_NOT_HELD', retry: 'safe' } }]);
    const again = acquire(WAITER);
    release(HOLDER);
    expect(codeOf(again.answers)).toEqual(['granted']);
  });
});

describe('a request that could not leave the queue while there was no leader', () => {
  /** Nobody waits any more, and the place is there still. */
  async function leftBehind() {
    const there = world();
    const { clock, log, acquire } = there;
    acquire(HOLDER);
    const { acquisition } = acquire(WAITER);
    log.failure = { error: NO_LEADER, isApplied: false };
    acquisition.cancel();
    await clock.advance(LONG_OUTAGE_MS);
    expect(log.machine.queueEntry('locks', NAME, WAITER)).not.toBeNull();
    log.failure = null;
    return there;
  }

  it('leaves when there is one, and is not granted a lock that nobody knows of', async () => {
    const { clock, log, release } = await leftBehind();
    await clock.advance(LONG_OUTAGE_MS);
    release(HOLDER);
    expect(log.machine.queueEntry('locks', NAME, WAITER)).toBeNull();
  });

  it('leaves its place to the same client that has asked again', async () => {
    const { clock, acquire, release } = await leftBehind();
    const { answers } = acquire(WAITER);
    await clock.advance(LONG_OUTAGE_MS);
    release(HOLDER);
    expect(codeOf(answers)).toEqual(['granted']);
  });

  it('leaves alone a place that the same client has taken since then by way of another node', async () => {
    const { clock, log, release } = await leftBehind();
    release(WAITER);
    log.apply([
      { type: 'queueEnter', space: 'locks', name: NAME, leaseId: WAITER, wait: true, value: new Uint8Array() },
    ]);
    await clock.advance(LONG_OUTAGE_MS);
    expect(log.machine.queueEntry('locks', NAME, WAITER)).not.toBeNull();
  });

  it('asks no more once its lease has ended', async () => {
    const { clock, log } = await leftBehind();
    log.apply([{ type: 'leaseRevoke', leaseId: WAITER }]);
    const { length } = log.proposed;
    await clock.advance(LONG_OUTAGE_MS);
    expect(log.proposed).toHaveLength(length);
  });
});

describe('a request whose client has gone before anybody knows whether it has a place', () => {
  it.each([
    ['at once', null],
    ['once there is a leader', { error: NO_LEADER, isApplied: false }],
  ])('leaves the queue %s, and is not granted a lock that nobody knows of', async (_when, failure) => {
    const { clock, log, acquire, begin, release } = world();
    acquire(HOLDER);
    const { acquisition, answers, enter } = begin(WAITER);
    acquisition.cancel();
    log.failure = failure;
    if (failure === null) enter();
    acquisition.fail(errorBody('OUTCOME_UNKNOWN', 'the leader changed'));
    await clock.settle();
    if (failure !== null) enter();
    await clock.advance(LONG_OUTAGE_MS);
    log.failure = null;
    await clock.advance(LONG_OUTAGE_MS);
    release(HOLDER);
    expect(codeOf(answers)).toEqual(['OUTCOME_UNKNOWN']);
    expect(log.machine.queueLength('locks', NAME)).toBe(0);
  });

  it('keeps its place while the client is there, who may ask again', async () => {
    const { clock, log, acquire, begin } = world();
    acquire(HOLDER);
    const { acquisition, enter } = begin(WAITER);
    enter();
    acquisition.fail(errorBody('OUTCOME_UNKNOWN', 'the leader changed'));
    acquisition.cancel();
    await clock.advance(LONG_OUTAGE_MS);
    expect(log.machine.queueEntry('locks', NAME, WAITER)).not.toBeNull();
  });
});

describe('the state jumps, as by a snapshot of the leader', () => {
  it('and whoever was granted the lock meanwhile is told', () => {
    const { waiters, acquire, release, jump } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER);
    jump(() => release(HOLDER));
    expect(codeOf(answers)).toEqual(['granted']);
    expect(waiters.size).toBe(0);
  });

  it('and whoever lost its place meanwhile is told why', () => {
    const { log, acquire, jump } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER);
    jump(() => log.apply([{ type: 'leaseRevoke', leaseId: WAITER }]));
    expect(codeOf(answers)).toEqual(['LEASE_NOT_FOUND']);
  });

  it('and whoever still waits goes on waiting', () => {
    const { acquire, release, jump } = world();
    acquire(HOLDER);
    const { answers } = acquire(WAITER);
    jump(() => undefined);
    expect(answers).toEqual([]);
    release(HOLDER);
    expect(codeOf(answers)).toEqual(['granted']);
  });
});

describe('looking at a lock', () => {
  it('tells who holds it and who waits, and since when', () => {
    const { clock, view, acquire, release } = world();
    acquire(HOLDER);
    acquire(WAITER);
    clock.freeze(1_000);
    const before = atOnce(view.inspect('locks', NAME));
    expect(before.holders.map(({ lease }) => lease)).toEqual([HOLDER]);
    expect(before.queue).toMatchObject([{ lease: WAITER, position: 1, owner: { job: WAITER } }]);
    release(HOLDER);
    const after = atOnce(view.inspect('locks', NAME));
    expect(after.holders.map(({ lease }) => lease)).toEqual([WAITER]);
    // It holds since the release, which is later than when it began to wait.
    expect(after.holders[0]?.sinceMs).toBeLessThan(before.queue[0]?.waitedMs ?? 0);
    expect(atOnce(view.list('locks', 'orders/'))).toEqual({ locks: [after] });
    expect(atOnce(view.list('locks', 'other'))).toEqual({ locks: [] });
  });
});
