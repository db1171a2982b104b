import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { collectWholeHeap } from '../../../../../test/support/heap.js';
import { holdOfToken } from '../../fencing/token-holds.js';
import { leaseDeadlineMs } from '../../session/lease-deadline.js';
import { REQUEST_TIMEOUT_MS, track } from '../../test-support/client-world.js';
import { refusal } from '../../test-support/fake-store.js';
import { HOLD_TTL_MS, HoldWorld } from '../../test-support/hold-world.js';
import { refused } from '../../test-support/lease-world.js';
import { openPromise } from '../../test-support/manual-requests.js';
import { HoldAttempts } from './hold-attempts.js';
import type { HoldState } from './hold-state.js';

const TRUSTED_MS = leaseDeadlineMs(0, HOLD_TTL_MS);
const INFO = { revision: 6, remainingMs: 2_000, fencingToken: 5, names: ['cart', 'item'] };
const ENDED = { details: { reason: 'ended' } };
const released = ({ requests }: HoldWorld) =>
  requests.sent.flatMap(({ request }) => (request.op === 'holdRelease' ? request.id : []));

describe('a grant', () => {
  it('counts from its request', async () => {
    const world = new HoldWorld();
    await world.pass(5_000);
    const hold = await world.acquire(() => world.clock.freeze(1_000));
    expect(hold).toMatchObject({ id: 'hold 1', name: 'cart', fencingToken: 5, remainingMs: TRUSTED_MS - 1_000 });
    expect(world.requests.sent).toEqual([]);
  });

  it('is found by a fence, through its token', async () => {
    const { holds } = new HoldWorld();
    const hold = await holds.acquire({ space: 'locks', name: 'cart' }, HOLD_TTL_MS, async (attempts) => {
      attempts.begin();
      attempts.granted({ holdId: attempts.id, revision: 5 });
      return { fencingToken: 2 ** 38 };
    });
    expect(holdOfToken(2 ** 38, 'cart')).toBe(hold);
    hold.gone();
  });

  it('that has taken over a tenth of the TTL starts its time again', async () => {
    const world = new HoldWorld();
    const acquiring = world.acquire(() => world.clock.freeze(1_001));
    await world.requests.respond('leaseRetime', { revision: 6, remainingMs: HOLD_TTL_MS });
    expect([(await acquiring).remainingMs, world.requests.sent[0]?.request]).toMatchObject([
      TRUSTED_MS,
      { unchangedSince: 5 },
    ]);
  });

  it.each([refused('LEASE_NOT_FOUND'), { remainingMs: 1 }])(
    'that is over is given back, three times at most (%#)',
    async (late) => {
      const world = new HoldWorld();
      const outcome = track(world.acquire(() => world.clock.freeze(HOLD_TTL_MS)));
      for (let count = 0; count < 3; count += 1) {
        await world.requests.respond('leaseRetime', late);
        await world.requests.respond('holdRelease');
      }
      expect([outcome.value, [...new Set(released(world))]]).toMatchObject([
        { code: 'UNAVAILABLE' },
        ['hold 1', 'hold 2', 'hold 3'],
      ]);
    },
  );

  it('that its caller no longer wants is given back', async () => {
    const [world, abort] = [new HoldWorld(), new AbortController()];
    await expect(world.acquire(() => abort.abort('stop'), abort.signal)).rejects.toBe('stop');
    expect(released(world)).toEqual(['hold 1']);
  });

  it('is given back at a close, unless its caller has it', async () => {
    const [world, granted] = [new HoldWorld(), openPromise()];
    const hold = await world.acquire();
    const late = world.acquire(() => granted.promise);
    world.holds.close();
    expect([released(world), hold.signal.reason]).toMatchObject([['hold 2'], { code: 'CLIENT_CLOSED' }]);
    granted.resolve();
    await expect(late).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
  });
});

describe('a request that may have started a hold', () => {
  function begun() {
    const discard = vi.fn<(id: string) => void>();
    const attempts = new HoldAttempts({ clock: new HoldWorld().clock, newLeaseId: () => 'id', discard });
    attempts.discard();
    attempts.begin();
    return { attempts, discard };
  }

  it.each([
    ['LOCK_HELD', null, 0],
    ['OUTCOME_UNKNOWN', null, 1],
    ['LEASE_EXISTS', 'retry', 1],
  ] as const)('and fails with %s leads to %s, and %i releases', (code, next, count) => {
    const { attempts, discard } = begun();
    expect(attempts.failed(refused(code))).toBe(next);
    expect(discard).toHaveBeenCalledTimes(count);
    attempts.discard();
    expect(discard).toHaveBeenCalledTimes(count);
  });

  it.each([true, false])('is undone with its entry only if it has started one: %s', async (hasStarted) => {
    const { attempts, discard } = begun();
    expect(attempts.granted({ revision: 5, ...(hasStarted && { holdId: 'id' }) })).toBe(hasStarted);
    await attempts.entry({ space: 'locks', name: 'cart' }, Object({ isLive: true }), 5).release();
    expect(discard.mock.calls).toEqual(hasStarted ? [['id']] : []);
  });
});

describe('a resume', () => {
  async function resume(world: HoldWorld, response: unknown, names: [string, ...string[]] = ['cart']) {
    const outcome = track(world.holds.resume('hold 1', names));
    await world.pass(100);
    await world.requests.respond('holdInfo', response);
    return outcome;
  }

  it('counts the time that is left from its request', async () => {
    const world = new HoldWorld();
    const { value } = await resume(world, INFO, ['item', 'cart']);
    expect(value).toMatchObject({
      id: 'hold 1',
      name: 'item',
      fencingToken: 5,
      remainingMs: leaseDeadlineMs(-100, 2_000),
    });
    const request = { op: 'holdInfo', id: 'hold 1' };
    expect(world.requests.sent).toMatchObject([{ request, options: { deadlineMs: REQUEST_TIMEOUT_MS } }]);
  });

  it.each([refused('LEASE_NOT_FOUND'), { ...INFO, names: ['cart'] }, { ...INFO, remainingMs: 100 }])(
    'finds no hold that is gone, lacks a name or is over (%#)',
    async (response) => {
      expect(await resume(new HoldWorld(), response, ['cart', 'item'])).toEqual({ state: 'resolved', value: null });
    },
  );

  it('of a known hold brings that up to date', async () => {
    const world = new HoldWorld();
    const hold = await world.acquire();
    const outcome = await resume(world, INFO);
    await world.requests.respond('holdInfo', INFO);
    expect([outcome.value === hold, hold.remainingMs]).toEqual([true, leaseDeadlineMs(0, 2_000)]);
  });

  it.each([0, 1])('ends a known hold that its read number %i does not find', async (read) => {
    const world = new HoldWorld();
    const { signal } = await world.acquire();
    const outcome = await resume(world, read === 0 ? refused('LEASE_NOT_FOUND') : INFO);
    if (read === 1) await world.requests.respond('holdInfo', refused('LEASE_NOT_FOUND'));
    expect([outcome, signal.reason]).toMatchObject([{ state: 'resolved', value: null }, ENDED]);
  });

  it('of a hold whose signal has aborted gives a new one', async () => {
    const world = new HoldWorld();
    const first = await world.acquire();
    await world.pass(HOLD_TTL_MS);
    const second = (await resume(world, INFO)).value as HoldState;
    expect([first.isHeld(), second.isHeld()]).toEqual([false, true]);
  });

  it('before the grant has arrived shares the hold, and its watch, with the caller of acquire', async () => {
    const [world, granted] = [new HoldWorld(), openPromise()];
    world.holds.connected();
    const acquiring = world.acquire(() => granted.promise);
    const { value } = await resume(world, INFO);
    granted.resolve();
    expect(await acquiring).toBe(value);
    await world.pass();
    expect(world.requests.open).toEqual(['watchHold']);
  });
});

describe('the watch of a hold', () => {
  async function watched() {
    const world = new HoldWorld();
    world.holds.connected();
    const hold = await world.acquire();
    await world.pass(1_000);
    return { world, hold, requests: world.requests };
  }

  it('is opened once on each connection, unless the hold has ended', async () => {
    const world = new HoldWorld();
    const ids = () => world.requests.sent.flatMap(({ request }) => (request.op === 'watchHold' ? request.id : []));
    await world.acquire();
    await world.pass();
    expect(ids()).toEqual([]);
    world.holds.connected();
    (await world.acquire()).gone();
    await world.acquire();
    await world.acquire();
    await world.pass();
    world.holds.disconnected();
    await world.acquire();
    await world.pass();
    expect(ids()).toEqual(['hold 1', 'hold 3', 'hold 4']);
    world.holds.connected();
    expect(ids().slice(3)).toEqual(['hold 1', 'hold 3', 'hold 4', 'hold 5']);
    expect(world.requests.last('watchHold').options).toEqual({ deadlineMs: Infinity });
  });

  it('is not opened for a hold whose time ran out in the turn of its grant', async () => {
    const world = new HoldWorld();
    world.holds.connected();
    await world.acquire();
    world.clock.freeze(HOLD_TTL_MS);
    await world.pass();
    expect(world.requests.sent).toEqual([]);
  });

  it('is opened for each hold after a refusal without an id', async () => {
    const world = new HoldWorld();
    vi.spyOn(world.requests.port, 'submit').mockReturnValueOnce(Object({ id: 0, result: openPromise().promise }));
    world.holds.connected();
    await Promise.all([world.acquire(), world.acquire()]);
    await world.pass();
    expect(world.requests.open).toEqual(['watchHold']);
  });

  it.each(['response', 'message'])('follows a shorter extension that its %s tells of', async (source) => {
    const { world, hold, requests } = await watched();
    const { signal } = hold;
    await requests.respond('watchHold', { revision: source === 'response' ? 6 : 5 });
    if (source === 'message') {
      await world.tell({ type: 'progress', revision: 6 }, 99);
      await world.tell({ type: 'created', revision: 6 });
      expect(requests.open).toEqual([]);
      await world.tell({ type: 'progress', revision: 6 });
    }
    expect(requests.last('holdInfo').options?.deadlineMs).toBe(TRUSTED_MS);
    await requests.respond('holdInfo', INFO);
    await world.pass(2_000);
    expect(signal.aborted).toBe(true);
  });

  it('reads nothing for a hold that has ended meanwhile, and survives a failed read', async () => {
    const { world, hold, requests } = await watched();
    for (const revision of [6, 7]) await world.tell({ type: 'progress', revision });
    await requests.respond('holdInfo', refused('UNAVAILABLE'));
    expect([hold.remainingMs, requests.open]).toEqual([TRUSTED_MS - 1_000, ['watchHold', 'holdInfo']]);
    await requests.respond('holdInfo', refused('LEASE_NOT_FOUND'));
    await requests.respond('watchHold', { revision: 8 });
    expect(requests.open).toEqual([]);
  });

  describe.each(['response', 'message'])('ends the hold if its %s', (source) => {
    it.each([
      ['LEASE_NOT_FOUND', ENDED],
      ['UNAVAILABLE', undefined],
    ] as const)('says that it is gone (%s)', async (code, reason) => {
      const { world, hold, requests } = await watched();
      await world.tell({ type: 'ended', error: refusal(code) }, 99);
      if (source === 'response') await requests.respond('watchHold', refused(code));
      else await world.tell({ type: 'ended', error: refusal(code) });
      expect([hold.signal.reason]).toMatchObject([reason]);
    });
  });
});

it('keeps nothing of a watched hold that has ended', async () => {
  const world = new HoldWorld();
  world.holds.connected();
  const hold = await world.acquire().then((state) => new WeakRef(state));
  await world.pass();
  await world.requests.respond('watchHold', refused('LEASE_NOT_FOUND'));
  await setImmediate();
  collectWholeHeap();
  expect([hold.deref(), world.clock.armedTimerCount]).toEqual([undefined, 0]);
});
