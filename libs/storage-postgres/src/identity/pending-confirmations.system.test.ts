import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { PendingConfirmations } from './pending-confirmations.js';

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
