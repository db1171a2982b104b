import { afterEach, describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.js';
import { LatchkeyError } from '../errors/latchkey-error.js';
import type { KeptLease } from '../session/kept-lease.js';
import { Sleeps } from '../waiting/sleeps.js';
import { HeldEntry, type HeldEntryParts } from './held-entry.js';
import { checkMaxHold, HoldLimit } from './hold-limit.js';

const LOSS = new Error('the session was lost');

afterEach(() => void vi.restoreAllMocks());

/** An entry that lists what it tells, in order. */
function setUp(kind?: HeldEntryParts['kind']) {
  const clock = new VirtualClock({ isForSdk: true });
  clock.freeze(1_000);
  const sleeps = new Sleeps(clock);
  const lease = { id: 'lease', remainingMs: 5_000, isLive: true, loss: null as Error | null, wasLostEarly: false };
  const told: string[] = [];
  const entry: HeldEntry = new HeldEntry({
    space: 'locks',
    name: 'job',
    kind,
    lease: lease as KeptLease,
    fencingToken: 7,
    giveBack: async () => {
      told.push('giveBack');
      throw new Error('no leader');
    },
    lost: () => told.push('lost'),
    releasedAfterLoss: () => told.push('releasedAfterLoss'),
  });
  const listen = (): void => {
    entry.whenEnded((loss) => told.push(`ended ${loss === null ? 'by release' : 'by loss'}`));
    entry.signal.addEventListener('abort', () => told.push(`aborted with ${entry.remainingMs} ms`));
  };
  const limit = (ms: number): HoldLimit => {
    const added = new HoldLimit(ms, { clock, sleeps });
    entry.limitTo(added);
    return added;
  };
  return { clock, sleeps, lease, told, entry, listen, limit };
}

const thrownBy = (entry: HeldEntry): unknown => {
  try {
    return entry.assertHeld();
  } catch (error) {
    return error;
  }
};

describe('a held entry', () => {
  it('tells its holder of a release before it is sent, and sends it once', async () => {
    const { entry, told, listen, limit, sleeps } = setUp();
    listen();
    limit(9_000);
    expect([entry.isReleased, entry.remainingMs, entry.index, entry.fencingToken, thrownBy(entry)]).toEqual([
      false,
      5_000,
      -1,
      7,
      undefined,
    ]);
    const released = entry.release();
    entry.lose(LOSS);
    limit(9_000);
    expect(entry.release()).toBe(released);
    await expect(released).rejects.toThrow('no leader');
    expect([told, entry.isReleased, sleeps.count]).toEqual([
      ['ended by release', 'aborted with 0 ms', 'giveBack'],
      true,
      0,
    ]);
    expect([entry.signal.reason, thrownBy(entry)]).toMatchObject([
      { code: 'LOCK_NOT_HELD' },
      { code: 'LOCK_NOT_HELD' },
    ]);
  });

  it('is released without any listener', async () => {
    await expect(setUp().entry.release()).rejects.toThrow('no leader');
  });

  it('is released once by a listener of its own release', async () => {
    const { entry, told } = setUp();
    entry.whenEnded(() => void entry.release());
    await entry.release().catch(() => undefined);
    expect([told, entry.signal.aborted]).toEqual([['giveBack'], true]);
  });

  it.each(['lose', 'assertHeld', 'release'] as const)(
    'hears of a lost lease in %s, and gives nothing back',
    async (call) => {
      const { entry, told, lease, listen, limit, sleeps } = setUp();
      listen();
      limit(9_000);
      Object.assign(lease, { remainingMs: 0, isLive: false, loss: LOSS });
      if (call === 'lose') entry.lose(LOSS);
      if (call === 'assertHeld') expect(thrownBy(entry)).toBe(LOSS);
      await Promise.all([entry.release(), entry.release()]);
      expect(told).toEqual(['ended by loss', 'aborted with 0 ms', 'lost', 'releasedAfterLoss']);
      expect([entry.signal.reason, entry.isReleased, sleeps.count]).toEqual([LOSS, false, 0]);
    },
  );

  it('tells a late listener of a loss, although its lease lives', () => {
    const { entry } = setUp();
    const listener = vi.fn<(loss: Error | null) => void>();
    entry.lose(LOSS);
    entry.whenEnded(listener);
    expect([listener.mock.calls, entry.signal.reason, thrownBy(entry), entry.remainingMs]).toEqual([
      [[LOSS]],
      LOSS,
      LOSS,
      0,
    ]);
  });

  it('is not vouched for while its lease is unconfirmed, and is again afterwards', () => {
    const { entry, lease } = setUp();
    lease.remainingMs = 0;
    expect(thrownBy(entry)).toMatchObject({
      code: 'SESSION_LOST',
      retry: 'safe',
      details: { lease: 'lease', reason: 'unconfirmed' },
    });
    lease.isLive = false;
    expect(thrownBy(entry)).toMatchObject({ code: 'LOCK_NOT_HELD' });
    Object.assign(lease, { remainingMs: 1, isLive: true });
    expect([thrownBy(entry), entry.signal.aborted]).toEqual([undefined, false]);
  });

  it('stays held when its holder is asked to stop', () => {
    const { entry } = setUp();
    entry.askToStop('shutdown');
    expect([entry.signal.reason, thrownBy(entry), entry.ended.aborted]).toEqual(['shutdown', undefined, false]);
  });

  it.each(['before', 'after'])('tells a fence of its end, if that asks %s it', async (when) => {
    const [lost, released] = [setUp().entry, setUp().entry];
    const asked = () => [lost.ended, released.ended];
    const early = when === 'before' ? asked() : null;
    lost.lose(LOSS);
    await released.release().catch(() => undefined);
    expect((early ?? asked()).map(({ reason }) => reason)).toMatchObject([LOSS, { code: 'LOCK_NOT_HELD' }]);
    expect([lost.name, lost.loss, released.loss]).toEqual(['job', LOSS, null]);
  });

  it('gives nothing back when it is given up after its end', async () => {
    const { entry, told } = setUp();
    await entry.release().catch(() => undefined);
    entry.giveUp(LOSS);
    entry.stop(LOSS);
    expect([told, entry.isReleased, entry.loss]).toEqual([['giveBack'], true, null]);
  });
});

describe('a stopped entry', () => {
  const CLOSED = new Error('the client is closed');

  it.each([
    ['release', 'giveBack'],
    ['giveUp', 'giveBack'],
    ['lose', 'lost'],
  ] as const)('tells its holder once, and keeps others out until %s', async (call, effect) => {
    const { entry, told, listen, limit, sleeps } = setUp();
    listen();
    limit(9_000);
    entry.stop(CLOSED);
    expect([told.splice(0), thrownBy(entry)]).toEqual([['ended by loss', 'aborted with 0 ms'], CLOSED]);
    await entry[call](LOSS)?.catch(() => undefined);
    entry.lose(LOSS);
    expect([told, entry.loss, entry.isReleased, sleeps.count]).toEqual([[effect], CLOSED, false, 0]);
  });
});

describe('the check for a loss, when a function has ended', () => {
  const failure = (code: LatchkeyError['code']): Error => new LatchkeyError(code, 'the release failed');

  it('finds none in an entry that is held or released', async () => {
    const { entry } = setUp();
    expect(entry.checkLoss()).toBeNull();
    entry.releaseFailed(failure('UNAVAILABLE'));
    await entry.release().catch(() => undefined);
    expect([entry.checkLoss(), entry.unnoticedLoss]).toEqual([null, null]);
  });

  it('finds a lost lease before a late timer does', () => {
    const { entry, lease } = setUp();
    Object.assign(lease, { remainingMs: 0, isLive: false, loss: LOSS });
    expect(entry.checkLoss()).toBe(LOSS);
    entry.releaseFailed(failure('UNAVAILABLE'));
    expect(entry.unnoticedLoss).toBeNull();
  });

  it('leaves it to the release to confirm an unconfirmed lease', async () => {
    const { entry, lease } = setUp();
    lease.remainingMs = 0;
    expect(entry.checkLoss()).toBeNull();
    await entry.release().catch(() => undefined);
    expect([entry.checkLoss(), entry.unnoticedLoss]).toEqual([null, null]);
    entry.releaseFailed(failure('UNAVAILABLE'));
    expect(entry.unnoticedLoss).toMatchObject({ code: 'LOCK_NOT_HELD' });
  });

  it.each([
    ['LOCK_NOT_HELD', false, true],
    ['LEASE_NOT_FOUND', false, true],
    ['SESSION_LOST', true, true],
    ['SESSION_LOST', false, false],
    ['UNAVAILABLE', true, false],
  ] as const)('takes a release with %s (lease lost early: %s) for a loss: %s', (code, wasLostEarly, isLoss) => {
    const { entry, lease } = setUp();
    const cause = failure(code);
    lease.wasLostEarly = wasLostEarly;
    entry.releaseFailed(cause);
    expect(entry.unnoticedLoss).toEqual(isLoss ? expect.objectContaining({ code: 'LOCK_NOT_HELD', cause }) : null);
  });
});

describe('a limit on a hold', () => {
  it('tells the holder before it frees the lock, at the earliest limit that is not cancelled', async () => {
    const { entry, clock, told, listen, limit } = setUp({ otherNames: ['other'] });
    listen();
    limit(3_000);
    limit(1_000).cancel();
    limit(4_000);
    await clock.advance(2_999);
    expect([entry.remainingMs, told]).toEqual([1, []]);
    await clock.advance(1);
    expect(entry.signal.aborted).toBe(true);
    await entry.release();
    expect([told, clock.armedTimerCount]).toEqual([['ended by loss', 'aborted with 0 ms', 'giveBack'], 0]);
    expect(entry.signal.reason).toMatchObject({
      message: expect.stringMatching(/^"job", "other" .* 3000$/),
      details: { reason: 'maxHoldMs' },
    });
  });

  it('is the time that a fence may wait, whatever the lease has left', () => {
    const { entry, limit } = setUp();
    const limitsMs = [entry.limitMs];
    for (const ms of [8_000, 9_000]) limit(ms);
    limitsMs.push(entry.limitMs);
    entry.stop(LOSS);
    expect([...limitsMs, entry.limitMs]).toEqual([Infinity, 8_000, 0]);
  });

  it.each(['assertHeld', 'release'] as const)('is noticed by %s before a late timer', async (call) => {
    const { entry, clock, told, limit } = setUp();
    limit(1_000);
    clock.freeze(2_000);
    if (call === 'release') await entry.release();
    expect([entry.remainingMs, thrownBy(entry), told]).toMatchObject([
      0,
      { message: expect.stringMatching(/^"job" was/) },
      ['giveBack'],
    ]);
  });

  it('sleeps in parts that a timer can take, and calls back only at the limit', async () => {
    const { clock, sleeps } = setUp();
    const [sleep, reached] = [vi.spyOn(sleeps, 'sleep'), vi.fn<() => void>()];
    for (const ms of [2 ** 31, 2 ** 32]) new HoldLimit(ms, { clock, sleeps }).whenReached(reached);
    await clock.advance(2 ** 31);
    sleeps.close();
    await clock.settle();
    expect([Math.max(...sleep.mock.calls.map(([ms]) => ms)), reached.mock.calls.length]).toEqual([2 ** 31 - 1, 1]);
  });

  it('is forgotten once it is cancelled', () => {
    const { entry, limit } = setUp();
    const inner = limit(1_000);
    inner.cancel();
    limit(2_000);
    const asked = vi.spyOn(inner, 'remainingMs', 'get');
    expect([entry.remainingMs, asked.mock.calls]).toEqual([2_000, []]);
  });

  it('is a number above 0, or none', () => {
    expect([undefined, Infinity, 0.5].map((given) => checkMaxHold('lock', given))).toEqual([undefined, undefined, 0.5]);
    for (const given of [0, 'soon', null, true, [5]])
      expect(() => checkMaxHold('lock', given)).toThrow(expect.objectContaining({ details: { field: 'maxHoldMs' } }));
  });
});
