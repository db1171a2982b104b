import type { StorePreview } from '@latchkey/replica';
import { ADMIN_ONLY, leaseId, leaseNeed, LeasePreview, type Need } from '@latchkey/state-machine';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { microtasksDone, VirtualClock } from '../../../../../test/support/virtual-clock.js';
import { EarlyRenewals } from './early-renewals.js';

const id = leaseId('0000000000000001');
const allowed = (): boolean => true;

afterEach(() => void vi.restoreAllMocks());

type Facts = Partial<{
  ttlMs: number | null;
  leastMs: number | null;
  isHold: boolean;
  isCleared: boolean;
  owner: string;
  leaseCount: number;
}>;

/** A preview at revision 5 with these facts about one lease. Its grant 3 shows only with the queue keys. Each call of the store takes 100 ms. */
async function begun(
  { ttlMs = 2_000, leastMs = ttlMs, isHold = false, isCleared = false, owner, ...more }: Facts = {},
  readError?: Error,
) {
  const clock = new VirtualClock();
  await clock.advance(1_000);
  const { prototype } = LeasePreview;
  const reader = {
    revision: 5,
    leaseCount: 1,
    auth: { leaseOwner: () => owner },
    ...more,
  };
  const keysAdded = vi.spyOn(prototype, 'addQueueKeys').mockClear();
  const hasKeys = (): boolean => keysAdded.mock.calls.length > 0;
  vi.spyOn(prototype, 'reader', 'get').mockReturnValue(reader as never);
  vi.spyOn(prototype, 'renewable').mockReturnValue([id]);
  vi.spyOn(prototype, 'ttlMsOf').mockImplementation(() => (isCleared && !hasKeys() ? null : ttlMs));
  vi.spyOn(prototype, 'leastMsOf').mockReturnValue(leastMs);
  vi.spyOn(prototype, 'isHold').mockReturnValue(isHold);
  vi.spyOn(prototype, 'needsQueueKeys').mockReturnValue(isCleared);
  vi.spyOn(prototype, 'keeps').mockImplementation((_, tokens) =>
    tokens.every((token) => token > 5 || (token === 3 && hasKeys())),
  );
  const slowly = (): Promise<void> => new Promise((resolve) => void clock.setTimer(100, resolve));
  const store = {
    read: async () => {
      clock.freeze(7);
      if (readError) throw readError;
      return { rows: [], tail: [{ type: 'noop' } as never] };
    },
    readCurrentVersions: vi.fn(() => slowly().then(() => [])),
    confirmClaim: vi.fn(slowly),
    close: vi.fn<() => void>(),
  } satisfies StorePreview;
  const logs: unknown[] = [];
  const log = (_message: string, fields?: object): void => void logs.push(fields);
  const early = new EarlyRenewals(clock, { info: log, warn: log });
  await early.begin(store);
  const outcome = async (call: Promise<unknown>): Promise<unknown> =>
    (await Promise.all([call.catch((error: unknown) => Object(error).body.code), clock.advance(3_000)]))[0];
  return {
    clock,
    early,
    store,
    logs,
    outcome,
    renew: (holding?: number[]) => outcome(early.renew({ id, ...(holding && { holding }) }, allowed)),
  };
}

describe('a renewal', () => {
  it('promises only what is left of the TTL since it arrived', async () => {
    expect(await (await begun()).renew()).toStrictEqual({ revision: 5, id, ttlMs: 2_000, remainingMs: 1_900 });
    expect(await (await begun({ ttlMs: 50 })).renew()).toMatchObject({ remainingMs: 0 });
    expect(await (await begun({ ttlMs: null })).renew()).toBeNull();
    expect(await (await begun({ isCleared: true })).renew()).toMatchObject({ remainingMs: 1_800 });
  });

  it('vouches for locks only if the preview does, and reads their keys once and only for older ones', async () => {
    const { renew, store } = await begun();
    expect([await renew([9, 7]), store.readCurrentVersions.mock.calls]).toMatchObject([{ revision: 9, lost: [] }, []]);
    expect([await renew([7, 5]), store.readCurrentVersions.mock.calls.length]).toEqual([null, 1]);
    expect([await renew([3]), store.readCurrentVersions.mock.calls.length]).toMatchObject([{ revision: 5 }, 1]);
    expect(await (await begun()).renew([3])).toMatchObject({ remainingMs: 1_900 });
  });

  it.each([
    [{ owner: 'app' }, [leaseNeed(id)]],
    [{}, ADMIN_ONLY],
  ])('of a lease with %j needs %j', async (facts, needs) => {
    const isAllowed = vi.fn((_needs: readonly Need[]) => false);
    expect([await (await begun(facts)).early.renew({ id }, isAllowed), isAllowed.mock.calls]).toEqual([
      null,
      [[needs]],
    ]);
  });

  it('fails with each confirmation that does, and only the first of a series is logged', async () => {
    const { renew, store, logs } = await begun();
    const results: unknown[] = [];
    for (const error of ['first', 'second', null, 'third']) {
      if (error !== null) store.confirmClaim.mockRejectedValueOnce(error);
      results.push(await renew());
    }
    store.readCurrentVersions.mockRejectedValue('no keys');
    expect([...results, await renew([3])]).toEqual([
      'UNAVAILABLE',
      'UNAVAILABLE',
      expect.any(Object),
      'UNAVAILABLE',
      null,
    ]);
    expect(logs).toEqual([{ readMs: 7 }, { error: 'first' }, { error: 'third' }, { error: 'no keys' }]);
  });

  it('uses the store no more, and reports no failure, once the lessor has started', async () => {
    const { early, store, logs, outcome, clock } = await begun();
    const failing = (): Promise<never> =>
      new Promise((_, reject) => void clock.setTimer(100, () => reject(new Error('closed'))));
    store.confirmClaim.mockImplementation(failing);
    store.readCurrentVersions.mockImplementation(failing);
    const first = early.renew({ id, holding: [3] }, allowed);
    await microtasksDone();
    const second = early.renew({ id }, allowed);
    await microtasksDone();
    early.stopRenewing();
    expect([
      await outcome(Promise.all([first, second])),
      store.confirmClaim.mock.calls.length,
      store.close.mock.calls.length,
      logs.length,
    ]).toEqual([[null, null], 1, 1, 1]);
  });
});

const HOLD = { isHold: true };
const unlogged = (kind: string, ttlMs: number) => ({
  revision: 4,
  id,
  ttlMs,
  remainingMs: ttlMs - 100,
  unlogged: kind,
});

it.each<[Facts, { ttlMs?: number; unchangedSince?: number }, unknown]>([
  [{}, {}, { revision: 5, id, ttlMs: 2_000, remainingMs: 1_900 }],
  [{}, { ttlMs: 3_000 }, null],
  [{}, { unchangedSince: 4 }, null],
  [{ ...HOLD, ttlMs: null }, { unchangedSince: 4 }, null],
  [HOLD, { unchangedSince: 4 }, unlogged('complete', 2_000)],
  [HOLD, { unchangedSince: 4, ttlMs: 9_000 }, unlogged('pending', 2_000)],
  [HOLD, { unchangedSince: 4, ttlMs: 500 }, unlogged('pending', 500)],
  [{ ...HOLD, ttlMs: null, leastMs: 700 }, { unchangedSince: 4 }, unlogged('pending', 700)],
])('an extension with %j of %j gives %j', async (facts, request, expected) => {
  const { early, outcome } = await begun(facts);
  const extend = (): Promise<unknown> => early.extend({ op: 'leaseRetime', id, ...request } as never, allowed);
  expect(await outcome(extend())).toEqual(expected);
  const overtaken = extend();
  early.stopRenewing();
  expect(await outcome(Promise.all([overtaken, extend()]))).toEqual([null, null]);
});

describe('the load', () => {
  it.each([undefined, new Error('unreadable')])('renews nothing without leases, or after %s', async (error) => {
    const { early, store, renew, logs } = await begun({ leaseCount: 0 }, error);
    await early.headStart(1_000);
    early.end();
    expect([early.loading, early.reader, await renew(), store.close.mock.calls.length]).toEqual([null, null, null, 1]);
    expect(logs).toEqual(error ? [{ error: 'Error: unreadable' }] : []);
  });

  it('ends the renewals, and the waits for it', async () => {
    const { early, renew, clock } = await begun();
    const { loading, reader } = early;
    const [waitedMs] = await Promise.all([early.headStart(110).then(() => clock.nowMs() - 1_007), clock.advance(100)]);
    early.end();
    await loading;
    expect([waitedMs, reader?.revision, loading === null, early.loading, await renew()]).toEqual([
      60,
      5,
      false,
      null,
      null,
    ]);
  });
});
