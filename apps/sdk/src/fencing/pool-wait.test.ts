import { getEventListeners } from 'node:events';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { track } from '../test-support/client-world.js';
import type { Lent, Pool } from './connections.js';
import { borrow, limitingWait, type PoolWait } from './pool-wait.js';

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  return () => void vi.useRealTimers();
});

it('waits while the queue of a pool moves, and for 30 s after it has stopped', async () => {
  const queue: ((lent: Lent) => void)[] = [];
  const pool: Pool = { identity: {}, take: () => new Promise((resolve) => queue.push(resolve)) };
  const release = vi.fn<() => void>();
  const outcomes: string[] = [];
  for (let call = 0; call < 3; call += 1)
    borrow(pool, 'a', undefined).then(
      () => outcomes.push('served'),
      (error) => outcomes.push(error.code),
    );
  for (const afterMs of [20_000, 20_000, 30_000]) {
    await vi.advanceTimersByTimeAsync(afterMs);
    queue.shift()?.(Object({ release }));
  }
  await vi.advanceTimersByTimeAsync(0);
  expect(outcomes).toEqual(['served', 'served', 'UNAVAILABLE']);
  expect(release.mock.calls).toEqual([[false]]);
});

describe('the wait for an exhausted pool', () => {
  const REASON = new Error('the reason');

  function waiting(ended: AbortSignal | undefined, wait: PoolWait) {
    const take = vi.fn<Pool['take']>(() => new Promise(() => undefined));
    const outcome = track(limitingWait('a', ended, wait, (signal) => borrow({ identity: {}, take }, 'a', signal)));
    return { take, outcome };
  }

  it.each(['before', 'during'])('goes on for 2 s if the hold ends %s it', async (when) => {
    const hold = new AbortController();
    if (when === 'before') hold.abort(REASON);
    const { outcome } = waiting(hold.signal, {});
    if (when === 'during') await vi.advanceTimersByTimeAsync(5_000);
    hold.abort(REASON);
    await vi.advanceTimersByTimeAsync(1_999);
    expect(outcome.state).toBe('pending');
    await vi.advanceTimersByTimeAsync(1);
    expect(outcome).toMatchObject({ value: REASON });
  });

  it.each([
    [0, 2_000, 'within waitMs'],
    [2 ** 31, 30_000, 'for 30 s'],
  ])('with %i ms of waitMs left ends after %i ms', async (leftMs, afterMs, cause) => {
    const { outcome } = waiting(undefined, { deadlineMs: performance.now() + leftMs });
    await vi.advanceTimersByTimeAsync(afterMs - 1);
    expect(outcome.state).toBe('pending');
    await vi.advanceTimersByTimeAsync(1);
    expect(outcome).toMatchObject({ value: { message: expect.stringContaining(cause) } });
  });

  it('does not begin if one of its signals has aborted', async () => {
    const signals = [undefined, new AbortController().signal, AbortSignal.abort(REASON)];
    const { take, outcome } = waiting(undefined, { signals });
    await vi.advanceTimersByTimeAsync(0);
    expect([outcome, take.mock.calls]).toMatchObject([{ value: REASON }, []]);
  });
});

it('takes the longest delay of a timer for no limit', async () => {
  const wait = { deadlineMs: performance.now() + 2 ** 31 - 1 };
  expect(await limitingWait('a', undefined, wait, () => Promise.resolve(vi.getTimerCount()))).toBe(0);
});

it('leaves no timer and no listener when it has a connection', async () => {
  const [ended, signal] = [new AbortController().signal, new AbortController().signal];
  const wait = { signals: [signal], deadlineMs: performance.now() + 5_000 };
  await limitingWait('a', ended, wait, () => Promise.resolve());
  expect([vi.getTimerCount(), [ended, signal].flatMap((each) => getEventListeners(each, 'abort'))]).toEqual([0, []]);
});
