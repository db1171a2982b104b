import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { collectWholeHeap } from '../../../../test/support/heap.js';
import { ClientClosedError } from '../errors/latchkey-error.js';
import { track } from '../test-support/client-world.js';
import { LeaseWorld, refused } from '../test-support/lease-world.js';
import { REOPEN_SESSION_MS, SessionKeeper } from './session-keeper.js';

const TTL_MS = 10_000;

/** @param failure what the first grant fails with */
function start(failure?: unknown) {
  const { clock, granter, requests } = new LeaseWorld();
  const heard: string[] = [];
  if (failure) requests.script.leaseGrant = () => (requests.calls.length === 1 ? Promise.reject(failure) : undefined);
  const sessions = new SessionKeeper({
    clock,
    granter,
    ttlMs: TTL_MS,
    requested: () => undefined,
    sessionChanged: (lease) => heard.push(lease?.id ?? 'none'),
    inJeopardy: () => undefined,
    lost: (lease) => heard.push(`lost ${lease.id}`),
    limitReached: () => heard.push('limit'),
    failed: () => heard.push('failed'),
  });
  sessions.start();
  return { clock, requests, sessions, heard };
}

describe('the session', () => {
  it('is given to callers before and after its grant', async () => {
    const { sessions } = start();
    expect(sessions.live).toBeNull();
    const lease = await sessions.whenReady();
    expect(lease).toMatchObject({ id: 'lease 1', ttlMs: TTL_MS });
    expect(await sessions.whenReady()).toBe(lease);
  });

  it('is not given out past its deadline, though no timer has run', async () => {
    const { clock, sessions } = start();
    await clock.settle();
    clock.freeze(TTL_MS);
    expect((await sessions.whenReady()).id).toBe('lease 2');
  });

  it('is replaced when a node refuses it, but not for the refusal of another one', async () => {
    const { clock, sessions, heard } = start();
    sessions.refused('lease 0');
    await clock.settle();
    sessions.refused('lease 0');
    expect(heard).toEqual(['lease 1']);
    sessions.refused('lease 1');
    expect(sessions.current).toBeNull();
    await clock.settle();
    expect(heard).toEqual(['lease 1', 'none', 'lost lease 1', 'lease 2']);
  });

  it.each([
    [refused('UNAVAILABLE'), 'pending', ['lease 2']],
    [refused('INTERNAL'), 'pending', ['lease 2']],
    [refused('TOO_MANY'), 'rejected', ['limit', 'lease 2']],
    [refused('UNAUTHENTICATED'), 'rejected', ['limit', 'lease 2']],
    [refused('PERMISSION_DENIED'), 'rejected', ['limit', 'lease 2']],
    [refused('INVALID_ARGUMENT'), 'rejected', ['failed']],
    [new TypeError('a fault'), 'rejected', ['failed']],
  ])('after %s leaves its callers %s, and reports %j', async (failure, state, expected) => {
    const { clock, sessions, heard } = start(failure);
    const waiting = track(sessions.whenReady());
    await clock.advance(REOPEN_SESSION_MS - 1);
    expect(waiting).toEqual({ state, value: state === 'rejected' ? failure : null });
    expect(sessions.current).toBeNull();
    await clock.advance(1);
    expect(heard).toEqual(expected);
  });

  it('fails later callers with the first error that ended it', async () => {
    const failure = refused('INVALID_ARGUMENT');
    const { clock, sessions } = start(failure);
    await clock.settle();
    sessions.close();
    await expect(sessions.whenReady()).rejects.toBe(failure);
  });
});

describe('a wait for the session', () => {
  it('ends with the reason of its signal', async () => {
    const { clock, sessions } = start(refused('UNAVAILABLE'));
    const controller = new AbortController();
    const waiting = track(sessions.whenReady(controller.signal));
    controller.abort('no patience');
    await clock.settle();
    expect(waiting).toEqual({ state: 'rejected', value: 'no patience' });
  });

  it.each([undefined, refused('TOO_MANY')])('leaves no listener on its signal (%s)', async (failure) => {
    const { clock, sessions } = start(failure);
    const { signal } = new AbortController();
    track(sessions.whenReady(signal));
    await clock.settle();
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });
});

it('keeps nothing of a wait that was cancelled, served or refused', async () => {
  const keepers = [start(refused('UNAVAILABLE')), start(), start(refused('TOO_MANY'))];
  const signals = keepers.map(({ sessions }, index) => {
    const controller = new AbortController();
    track(sessions.whenReady(controller.signal));
    if (index === 0) controller.abort('no patience');
    return new WeakRef(controller.signal);
  });
  for (const { clock } of keepers) await clock.settle();
  await setImmediate();
  collectWholeHeap();
  expect(signals.map((signal) => signal.deref())).toEqual(keepers.map(() => undefined));
});

describe('a closed keeper', () => {
  it.each([undefined, refused('TOO_MANY')])('ignores the outcome of a grant in flight (%s)', async (failure) => {
    const { clock, sessions, heard } = start(failure);
    const waiting = track(sessions.whenReady());
    sessions.close();
    await clock.advance(REOPEN_SESSION_MS);
    expect(waiting.value).toBeInstanceOf(ClientClosedError);
    expect([sessions.current, heard]).toEqual([null, []]);
  });

  it('does not try again', async () => {
    const { clock, sessions, requests } = start(refused('UNAVAILABLE'));
    await clock.settle();
    sessions.close();
    await clock.advance(REOPEN_SESSION_MS);
    expect(requests.ops).toEqual(['leaseGrant']);
  });

  it('neither reports nor replaces a session that is lost afterwards', async () => {
    const { sessions, heard, requests } = start();
    const lease = await sessions.whenReady();
    sessions.close();
    lease.lose('it expired');
    expect([heard, requests.ops]).toEqual([['lease 1'], ['leaseGrant']]);
  });
});
