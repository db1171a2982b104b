import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { PendingConfirmations, yieldsToNextWrite } from './pending-confirmations.js';

beforeEach(() => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
});

it.for([
  { statementMs: 2_500, spareMs: 60_000, maxWaitMs: 5_000 },
  { statementMs: 60_000, spareMs: 2_500, maxWaitMs: 3_500 },
  { statementMs: 2_500, spareMs: 2_500, maxWaitMs: 3_500 },
])(
  'serves each caller by a later check, with statements of $statementMs ms and spares of $spareMs ms',
  async ({ statementMs, spareMs, maxWaitMs }) => {
    const open = new Set<AbortSignal>();
    const pending = new PendingConfirmations((signal) => {
      open.add(signal);
      signal.addEventListener('abort', () => open.delete(signal));
      return new Promise((resolve) => setTimeout(() => resolve(open.delete(signal)), spareMs));
    });
    let served = pending.lastCall;
    setInterval(() => {
      pending.confirm(served);
      served = pending.lastCall;
    }, statementMs);
    const waitsMs: number[] = [];
    for (let count = 0; count < 200; count += 1) {
      const atMs = performance.now();
      void pending.add().then(() => waitsMs.push(performance.now() - atMs));
      await vi.advanceTimersByTimeAsync(137);
      expect(open.size).toBeLessThanOrEqual(4);
    }
    await vi.advanceTimersByTimeAsync(maxWaitMs);
    expect([waitsMs.length, open.size]).toEqual([200, 0]);
    expect(waitsMs.filter((ms) => ms < Math.min(statementMs, spareMs) || ms > maxWaitMs)).toEqual([]);
  },
);

/** Spare checks that end when the test says so. */
function setUp() {
  const spares: { signal: AbortSignal; resolve(isOwner: boolean): void; reject(error: unknown): void }[] = [];
  const pending = new PendingConfirmations(
    (signal) => new Promise((resolve, reject) => void spares.push({ signal, resolve, reject })),
  );
  const ended: string[] = [];
  const add = (name: string): void =>
    void pending.add().then(
      () => ended.push(name),
      (error: unknown) => ended.push(`${name} ${String(error)}`),
    );
  const after = async (ms: number): Promise<string[]> => {
    await vi.advanceTimersByTimeAsync(ms);
    return ended.splice(0);
  };
  return { pending, spares, add, after };
}

it('serves nobody by a check that began before the call, however late it ends', async () => {
  const { pending, spares, add, after } = setUp();
  add('first');
  await after(500);
  add('second');
  await after(1_000);
  add('third');
  spares[0]?.resolve(true);
  expect([await after(0), spares.map(({ signal }) => signal.aborted)]).toEqual([['first'], [false, false]]);
  pending.confirm(2);
  pending.confirm(1);
  spares[1]?.resolve(true);
  expect([await after(0), spares[1]?.signal.aborted, pending.areWaiting]).toEqual([['second'], true, true]);
  pending.confirm(3);
  expect([await after(0), pending.areWaiting, vi.getTimerCount()]).toEqual([['third'], false, 0]);
});

it('serves nobody by a spare that cannot tell, and fails all by one that is fenced', async () => {
  const { spares, add, after } = setUp();
  add('first');
  await after(500);
  spares[0]?.resolve(false);
  expect(await after(1_000)).toEqual([]);
  add('second');
  spares[1]?.reject('fenced');
  expect(await after(0)).toEqual(['first fenced', 'second fenced']);
});

it('fails nobody by a spare that it has aborted', async () => {
  const { pending, spares, add, after } = setUp();
  add('first');
  await after(500);
  pending.confirm(1);
  add('second');
  spares[0]?.reject('aborted');
  expect(await after(0)).toEqual(['first']);
});

it('starts a spare after 500 ms and then each second, with four at most', async () => {
  const { spares, add, after } = setUp();
  await after(5_000);
  add('first');
  const counts: number[] = [];
  for (const ms of [499, 1, 999, 1, 9_000]) counts.push(await after(ms).then(() => spares.length));
  spares[0]?.resolve(false);
  await after(1_000);
  expect([...counts, spares.length]).toEqual([0, 1, 1, 2, 4, 5]);
});

it.for([
  [99, false],
  [100, true],
] as const)('after a write that fails in %i ms, yields to the next: %s', async ([durationMs, yields]) => {
  await vi.advanceTimersByTimeAsync(1_000);
  const result = yieldsToNextWrite(new Promise((_, reject) => setTimeout(reject, durationMs)));
  await vi.advanceTimersByTimeAsync(durationMs + 5);
  expect(await result).toBe(yields);
});
