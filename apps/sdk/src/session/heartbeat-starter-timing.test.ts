import { describe, expect, it, vi } from 'vitest';
import { track } from '../test-support/client-world.js';
import { ManualHeartbeat, SuspendableClock } from '../test-support/lease-world.js';
import { DeferredHeartbeat } from './deferred-heartbeat.js';
import { HeartbeatStarter } from './heartbeat-starter.js';

function start(sessionTtlMs = 12_000, isDeferred = true) {
  const [clock, real] = [new SuspendableClock(), new ManualHeartbeat()];
  const heartbeat = isDeferred ? new DeferredHeartbeat(() => real, {}) : real;
  heartbeat.keep('session', sessionTtlMs);
  const sessions: { current: object | null } = { current: null };
  const renewedAtMs: number[] = [];
  const reconfirm = vi.fn((_leases?: unknown[]) => renewedAtMs.push(clock.nowMs()));
  const granter = Object({ reconfirm });
  const starter = new HeartbeatStarter({ heartbeat, clock, granter, sessions: Object(sessions), sessionTtlMs });
  starter.open();
  return { clock, real, sessions, starter, renewedAtMs, reconfirm };
}

describe('the start of a heartbeat', () => {
  it.each([
    [9_999, true],
    [10_000, false],
  ])('is at once for a session of %i ms: %s', (ttlMs, isStarted) => {
    const { starter, real } = start(ttlMs);
    expect([starter.isStarted, real.kept.has('session')]).toEqual([isStarted, isStarted]);
  });

  it('is not awaited or helped if it was never deferred', () => {
    const { clock, starter } = start(12_000, false);
    expect([starter.isStarted, starter.startForLease(100, Infinity), clock.armedTimerCount]).toEqual([true, null, 0]);
  });

  it.each([
    [10_000, 4_999, 1],
    [10_000, 5_000, 0],
    [60_000, 29_999, 1],
    [60_000, 30_000, 0],
  ])('with a session of %i ms that has %i ms left replaces it %i times', (ttlMs, remainingMs, count) => {
    const { starter, sessions } = start(ttlMs);
    const lose = vi.fn<() => void>();
    sessions.current = { remainingMs, lose };
    starter.start();
    // By now the application depends on the session.
    sessions.current = { remainingMs: 1, lose };
    starter.start();
    expect(lose).toHaveBeenCalledTimes(count);
  });

  it('ends the renewals over the main connection when it has renewed a lease', async () => {
    const { clock, real, starter, renewedAtMs } = start();
    await clock.advance(4_000);
    starter.start();
    await clock.advance(4_000);
    real.renew('session', clock.nowMs());
    await clock.advance(8_000);
    expect([renewedAtMs, clock.armedTimerCount]).toEqual([[4_000, 8_000], 0]);
    expect(starter.startForLease(100, Infinity)).toBeNull();
  });

  it('is helped by renewals that go with other requests, except in the lifetime of a script', async () => {
    const { clock, starter, sessions, renewedAtMs } = start();
    sessions.current = {};
    for (let count = 0; count < 3; count += 1) {
      await clock.advance(3_000);
      starter.renewAlong();
    }
    await clock.advance(4_000);
    expect(renewedAtMs).toEqual([4_000, 6_000, 9_000, 13_000]);
  });

  it('does not happen after close', () => {
    const { clock, real, starter } = start();
    starter.close();
    starter.start();
    expect([real.kept.size, clock.armedTimerCount]).toEqual([0, 0]);
  });

  it('is not awaited by a lease of 5 s', () => {
    const { real, starter } = start();
    expect([starter.startForLease(5_000, Infinity), real.kept.size]).toEqual([null, 1]);
  });
});

describe('a renewal that goes with another request', () => {
  it('needs a session, and a process that is 3.3 s old', async () => {
    const { clock, starter, sessions, renewedAtMs } = start(60_000);
    sessions.current = {};
    for (const ms of [3_299, 1]) await clock.advance(ms).then(() => starter.renewAlong());
    sessions.current = null;
    starter.renewAlong();
    expect(renewedAtMs).toEqual([3_300]);
  });

  it('is of the session alone, if the heartbeat renews the leases', async () => {
    const { clock, starter, sessions, reconfirm } = start(12_000, false);
    sessions.current = { id: 'session' };
    await clock.advance(3_300);
    starter.renewAlong();
    expect([reconfirm.mock.calls, clock.armedTimerCount]).toEqual([[[[sessions.current]]], 0]);
  });
});

it.each([
  [7_999, 1],
  [8_000, 0],
])('a new main connection renews a session of 12 s with %i ms left %i times', (remainingMs, count) => {
  const { starter, sessions, reconfirm } = start();
  starter.connected();
  sessions.current = { remainingMs };
  starter.connected();
  expect(reconfirm.mock.calls).toEqual(Array.from({ length: count }, () => [[sessions.current]]));
});

type World = ReturnType<typeof start>;

describe.each([
  {
    name: 'the heartbeat of a short lease',
    wait: ({ starter }: World, deadlineMs: number) => Promise.resolve(starter.startForLease(4_999, deadlineMs)),
    fulfil: ({ real }: World) => real.renew('session', 0),
  },
  {
    name: 'the replacement of an unused session',
    wait: ({ starter }: World, deadlineMs: number) => starter.sessionReplaced(deadlineMs),
    fulfil: ({ sessions }: World) => void (sessions.current = {}),
  },
])('the wait for $name', ({ wait, fulfil }) => {
  it.each([
    ['when that is there', Infinity, 100, fulfil],
    ['when the client closes', Infinity, 100, ({ starter }: World) => starter.close()],
    ['at its deadline', 100, 100, () => undefined],
    ['after 5 s', Infinity, 5_000, () => undefined],
  ])('ends %s', async (_, deadlineMs, endMs, act) => {
    const world = start();
    const waiting = track(wait(world, deadlineMs));
    await world.clock.advance(endMs - 1);
    expect(waiting.state).toBe('pending');
    act(world);
    await world.clock.advance(1);
    expect(waiting.state).toBe('resolved');
  });
});
