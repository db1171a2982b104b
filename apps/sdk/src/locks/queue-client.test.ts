import { MAX_WAIT_MS } from '@latchkey/contracts';
import { describe, expect, it, vi } from 'vitest';
import { ClientClosedError, SessionLostError } from '../errors/latchkey-error.js';
import { holdOfToken } from '../fencing/token-holds.js';
import { REQUEST_TIMEOUT_MS, track } from '../test-support/client-world.js';
import { refused } from '../test-support/lease-world.js';
import { QueueWorld } from '../test-support/queue-world.js';
import { WATCH_ROUND_MS } from './entry-watches.js';
import { HoldAttempts } from './timed/hold-attempts.js';

const KIND = { caller: 'c1' };
const TARGET = { space: 'locks', name: 'a' } as const;
const LAST_WORD = { session: 'lease 1', deadlineMs: Infinity, afterAllEarlier: true };

async function holding(fencingToken?: number) {
  const world = new QueueWorld();
  return { world, entry: await world.hold({}, fencingToken) };
}

describe('a grant', () => {
  it('is asked for under the session, with the wait that is left at each repeat', async () => {
    const world = new QueueWorld();
    await world.pass(500);
    const outcome = await world.ask({ waitMs: 3_000, owner: 'ann' });
    const { request, options } = world.requests.last('acquire');
    expect(request).toEqual({ op: 'acquire', ...TARGET, lease: 'lease 1', waitMs: 3_000, owner: 'ann' });
    expect(options).toMatchObject({ session: 'lease 1', deadlineMs: 4_500 });
    expect([options?.refresh?.(1_500), world.queues.waitingCount]).toEqual([{ ...request, waitMs: 2_000 }, 1]);
    await world.grant();
    expect(outcome.value).toMatchObject({ fencingToken: 7, parts: { ...TARGET, owner: 'ann', grantedAtMs: 500 } });
    expect([[...world.queues.held], world.queues.heldCount, world.queues.waitingCount]).toEqual([
      [outcome.value],
      1,
      0,
    ]);
  });

  it('starts the heartbeat before anything is sent', async () => {
    const world = new QueueWorld();
    world.sessionNeeded.mockImplementation(() => expect(world.requests.sent).toEqual([]));
    await world.hold();
    expect(world.sessionNeeded).toHaveBeenCalledOnce();
  });

  it('of a plain lock costs no timer, during the wait or afterwards', async () => {
    const world = new QueueWorld();
    await world.ask();
    expect(world.clock.armedTimerCount).toBe(0);
    await world.grant();
    expect(world.clock.armedTimerCount).toBe(0);
  });

  it.each([
    [undefined, Infinity],
    [0, REQUEST_TIMEOUT_MS],
    [Number.NaN, REQUEST_TIMEOUT_MS],
    [1, 2_000],
  ])('with waitMs %d may take %d ms', (waitMs, deadlineMs) => {
    expect(new QueueWorld().queues.deadlineMs(waitMs)).toBe(deadlineMs);
  });

  it('that arrives after the loss of its session is not used, and its entry is removed', async () => {
    const world = new QueueWorld();
    const outcome = await world.ask();
    const first = world.session;
    first.lose('a stall');
    await world.grant();
    expect([outcome.state, world.requests.last('acquire').options?.session]).toEqual(['pending', 'lease 2']);
    expect(world.releaseAbandoned.mock.calls).toEqual([[first, { op: 'release', ...TARGET, lease: 'lease 1' }]]);
  });

  it('that arrives after its eviction is not used', async () => {
    const world = new QueueWorld();
    world.queues.evictions.connected();
    await world.hold({ name: 'other' }, 3);
    const outcome = await world.ask();
    await world.requests.respond('watchEvictions', { revision: 7, fencingTokens: [3] });
    await world.grant(7);
    expect(outcome.state).toBe('pending');
    await world.grant(8);
    expect([outcome.value, world.requests.open]).toMatchObject([{ fencingToken: 8 }, []]);
  });

  it.each([
    [undefined, false],
    [KIND, false],
    [{ ...KIND, lockDelayMs: 5 }, true],
  ])('of the kind %j has a delay that neither a lost session nor a late release skips: %s', async (kind, hasDelay) => {
    const world = new QueueWorld();
    const entry = await world.hold({ kind });
    world.session.lose('a stall');
    await entry.release();
    expect(world.releaseAbandoned).toHaveBeenCalledTimes(hasDelay ? 0 : 1);
  });
});

describe('a held entry', () => {
  it('is lost with its own session, and no other', async () => {
    const world = new QueueWorld();
    const first = await world.hold();
    await world.newSession();
    world.sessions.reverse();
    const second = await world.hold({ name: 'b' });
    world.session.lose('a stall');
    expect([first.signal.reason, [...world.queues.held]]).toEqual([world.session.loss, [second]]);
    expect(world.queues.isEntryInUse(TARGET)).toBe(false);
    world.queues.close();
    expect(second.signal.reason).toBeInstanceOf(ClientClosedError);
  });

  it('is found by a fence, through its token', async () => {
    const { queues } = (await holding(2 ** 39)).world;
    expect(holdOfToken(2 ** 39, 'a')).toBe([...queues.held][0]);
    queues.close();
  });

  it('stays on the cluster until its release when the client stops, which refuses all waits', async () => {
    const { world, entry } = await holding();
    const waiting = await world.ask();
    world.queues.stop();
    await world.pass();
    expect([entry.signal.reason, waiting.value]).toMatchObject([{ code: 'CLIENT_CLOSED' }, { code: 'CLIENT_CLOSED' }]);
    expect([world.requests.open, world.queues.heldCount]).toEqual([[], 1]);
  });

  it('is checked by a read, for as long as the node pushes no evictions', async () => {
    const world = new QueueWorld();
    const { requests, queues } = world;
    queues.evictions.connected();
    const first = await world.hold();
    await requests.respond('watchEvictions', refused('INVALID_ARGUMENT'));
    await world.pass(2 * WATCH_ROUND_MS);
    await requests.respond('get', { record: null });
    const second = await world.hold();
    await world.pass(2 * WATCH_ROUND_MS);
    await requests.respond('get', { record: null });
    expect([first.signal.aborted, second.signal.aborted]).toEqual([true, true]);
    await world.hold();
    queues.evictions.connected();
    await requests.respond('watchEvictions', { revision: 7, fencingTokens: [7] });
    await world.pass(2 * WATCH_ROUND_MS);
    expect(requests.open).toEqual([]);
  });
});

it.each(['before', 'after'])('a close leaves no timer, if the watch for evictions is refused %s it', async (when) => {
  const world = new QueueWorld();
  world.queues.evictions.connected();
  await world.hold();
  if (when === 'after') world.queues.close();
  await world.requests.respond('watchEvictions', refused('INVALID_ARGUMENT'));
  if (when === 'before') world.queues.close();
  expect(world.clock.armedTimerCount).toBe(0);
});

describe('a refused acquire', () => {
  it.each([
    [new SessionLostError('lost'), 'lease 2'],
    [refused('LEASE_NOT_FOUND'), 'lease 2'],
    [Object.assign(refused('LOCK_NOT_HELD'), { retry: 'safe' }), 'lease 1'],
  ])('queues again after %s, under %s', async (error, session) => {
    const world = new QueueWorld();
    const outcome = await world.ask();
    await world.requests.respond('acquire', error);
    expect([outcome.state, world.requests.open]).toEqual(['pending', ['acquire']]);
    expect(world.requests.last('acquire').options?.session).toBe(session);
  });

  it.each(['LOCK_HELD', 'LOCK_WAIT_TIMEOUT', 'DEADLOCK', 'INVALID_ARGUMENT'] as const)(
    'has no entry to remove after %s',
    async (code) => {
      const world = new QueueWorld();
      const outcome = await world.ask({ waitMs: MAX_WAIT_MS });
      await world.requests.respond('acquire', refused(code, { holder: { lease: 'lease 1' } }));
      expect([outcome.value, world.requests.open, world.queues.isEntryInUse(TARGET)]).toMatchObject([
        { code },
        [],
        false,
      ]);
      expect(String(outcome.value).includes('this client')).toBe(code.startsWith('LOCK'));
    },
  );

  it.each([
    ['OUTCOME_UNKNOWN', { code: 'UNAVAILABLE', cause: { code: 'OUTCOME_UNKNOWN' }, details: { endpoints: 'no node' } }],
    ['UNAVAILABLE', { message: 'UNAVAILABLE says the fake' }],
    ['LOCK_NOT_HELD', { code: 'LOCK_NOT_HELD' }],
  ] as const)('removes its entry after %s, before the next caller asks', async (code, expected) => {
    const world = new QueueWorld();
    const outcome = await world.ask({ waitMs: 2 * MAX_WAIT_MS });
    await world.ask();
    await world.requests.respond('acquire', refused(code));
    expect([outcome.value, world.requests.open]).toMatchObject([expected, ['release']]);
    expect(world.requests.last('release').options).toEqual(LAST_WORD);
    await world.requests.respond('release');
    expect(world.requests.open).toEqual(['acquire']);
  });

  it.each([
    ['OUTCOME_UNKNOWN', 'UNAUTHENTICATED', 'UNAUTHENTICATED'],
    ['OUTCOME_UNKNOWN', 'PERMISSION_DENIED', 'PERMISSION_DENIED'],
    ['OUTCOME_UNKNOWN', 'OVERLOADED', 'UNAVAILABLE'],
    ['INTERNAL', 'PERMISSION_DENIED', 'INTERNAL'],
  ] as const)('with %s, caused by %s, fails with %s and removes its entry', async (code, cause, expected) => {
    const world = new QueueWorld();
    const outcome = await world.ask();
    await world.requests.respond('acquire', Object.assign(refused(code), { cause: refused(cause) }));
    expect([outcome.value, world.requests.open]).toMatchObject([{ code: expected }, ['release']]);
  });

  it('goes on waiting for longer than a node accepts, until its own time is over', async () => {
    const world = new QueueWorld();
    const outcome = await world.ask({ waitMs: MAX_WAIT_MS + 1 });
    for (const [ms, state] of [[MAX_WAIT_MS, 'pending'] as const, [1, 'rejected'] as const]) {
      world.clock.freeze(ms);
      await world.requests.respond('acquire', refused('LOCK_WAIT_TIMEOUT'));
      expect(outcome.state).toBe(state);
    }
  });
});

describe('a caller that gives up', () => {
  it.each([
    [refused('CANCELLED'), ['release']],
    [Object.assign(refused('LOCK_NOT_HELD'), { retry: 'safe' }), ['release']],
    [{ fencingToken: 7 }, ['release']],
    [refused('LEASE_NOT_FOUND'), []],
  ])('cancels its request, and leaves no entry after %s', async (response, open) => {
    const [world, abort] = [new QueueWorld(), new AbortController()];
    await world.ask({ signal: abort.signal });
    expect(world.requests.last('acquire').isCancelled).toBe(false);
    abort.abort();
    expect(world.requests.last('acquire').isCancelled).toBe(true);
    await world.requests.respond('acquire', response);
    expect([world.requests.open, world.sessions.length, world.queues.heldCount]).toEqual([open, 1, 0]);
  });

  it('while its request is made cancels that too', async () => {
    const [world, abort] = [new QueueWorld(), new AbortController()];
    const trace = { traceparent: 't', asked: () => abort.abort(), granted: vi.fn(), failed: vi.fn() };
    await world.ask({ trace, signal: abort.signal });
    expect(world.requests.last('acquire').isCancelled).toBe(true);
  });

  it('while it waits for a session asks for nothing', async () => {
    const [world, abort] = [new QueueWorld(), new AbortController()];
    const asking = world.ask({ signal: abort.signal });
    abort.abort();
    await asking;
    expect([world.requests.sent, world.queues.isEntryInUse(TARGET)]).toEqual([[], false]);
  });
});

describe('a release', () => {
  it.each([
    [{}, 'resolved', ['acquire']],
    [refused('LOCK_NOT_HELD'), 'resolved', ['acquire']],
    [refused('OUTCOME_UNKNOWN'), 'rejected', ['release']],
  ])('lets the next caller ask only when the entry is gone (%s)', async (response, state, open) => {
    const world = new QueueWorld();
    const entry = await world.hold();
    await world.ask();
    const released = track(entry.release());
    await world.pass();
    expect([world.requests.open, world.queues.heldCount]).toEqual([['release'], 0]);
    expect(world.requests.last('release').options).toEqual({ session: 'lease 1' });
    await world.requests.respond('release', response);
    expect([released.state, world.requests.open]).toEqual([state, open]);
  });

  it('that finds no entry shows a loss that the holder had not heard of', async () => {
    const { world, entry } = await holding();
    void entry.release();
    await world.requests.respond('release', refused('LOCK_NOT_HELD'));
    expect(entry.unnoticedLoss).toMatchObject({ code: 'LOCK_NOT_HELD' });
  });

  it.each([
    [refused('LOCK_NOT_HELD', { reason: 'maxHoldMs' }), [{ op: 'holdReport', event: 'failed' }], 'maxHoldMs'],
    [refused('LOCK_NOT_HELD'), [], undefined],
    [new Error('no progress'), [], undefined],
  ])('tells the cluster of an overrun, and of no other reason to give up (%#)', async (reason, reports, endReason) => {
    const { world, entry } = await holding();
    entry.giveUp(reason);
    const sent = world.requests.sent.map(({ request }) => request);
    expect(sent).toMatchObject([{ op: 'acquire' }, ...reports, { op: 'release' }]);
    expect(Object(sent.at(-1)).endReason).toBe(endReason);
  });

  it('sends nothing if the session is lost while the signal is heard', async () => {
    const world = new QueueWorld();
    const entry = await world.hold();
    entry.signal.addEventListener('abort', () => world.session.lose('a stall'));
    void entry.release();
    expect([world.requests.open, world.queues.isEntryInUse(TARGET)]).toEqual([[], false]);
  });

  it.each([
    ['LOCK_NOT_HELD', undefined, true],
    ['PERMISSION_DENIED', undefined, false],
    ['PERMISSION_DENIED', KIND, false],
    ['INVALID_ARGUMENT', undefined, false],
    ['INVALID_ARGUMENT', KIND, true],
  ] as const)('whose repeat is refused with %s, of the kind %j, keeps the session: %s', async (code, kind, isLive) => {
    const world = new QueueWorld();
    track((await world.hold({ kind })).release());
    await world.requests.respond('release', refused('UNAVAILABLE'));
    await world.requests.respond('release', refused(code));
    expect([world.session.isLive, world.queues.isEntryInUse(TARGET)]).toEqual([isLive, false]);
  });

  it('is repeated for an abandoned lease if the session was lost meanwhile', async () => {
    const world = new QueueWorld();
    track((await world.hold()).release());
    world.session.lose('a stall');
    await world.requests.respond('release', refused('UNAVAILABLE'));
    expect([world.requests.open, world.releaseAbandoned.mock.calls.length]).toEqual([[], 1]);
  });
});

describe('the acquire of a timed hold', () => {
  async function timed() {
    const [world, discard] = [new QueueWorld(), vi.fn<(id: string) => void>()];
    let count = 0;
    const attempts = new HoldAttempts({ clock: world.clock, newLeaseId: () => `hold ${(count += 1)}`, discard });
    return { world, discard, outcome: await world.ask({ kind: KIND, attempts }) };
  }

  it.each([{ fencingToken: 7 }, refused('LEASE_EXISTS')])(
    'asks under a new id until a hold starts (%#)',
    async (first) => {
      const { world, outcome } = await timed();
      await world.requests.respond('acquire', first);
      expect([outcome.state, world.requests.last('acquire').request]).toMatchObject(['pending', { holdId: 'hold 2' }]);
      await world.requests.respond('acquire', { fencingToken: 7, holdId: 'hold 2' });
      expect([outcome.value, world.queues.heldCount]).toMatchObject([{ fencingToken: 7 }, 0]);
    },
  );

  it.each([
    [{ fencingToken: 7 }, ['release']],
    [refused('LEASE_EXISTS'), ['release']],
    [refused('LEASE_NOT_FOUND'), []],
  ])('gives back an entry whose hold cannot start (%#)', async (first, open) => {
    const { world } = await timed();
    await world.requests.respond('acquire', first);
    await world.requests.respond('acquire', refused('PERMISSION_DENIED'));
    expect([world.requests.open, world.releaseAbandoned.mock.calls.length]).toEqual([open, 1]);
  });
});
