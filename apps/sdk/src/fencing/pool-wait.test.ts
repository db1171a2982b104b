import { expect, it, onTestFinished, vi } from 'vitest';
import type { Lent, Pool } from './connections.js';
import { borrow } from './pool-wait.js';

it('waits while the queue of a pool moves, and for 30 s after it has stopped', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const queue: ((lent: Lent) => void)[] = [];
  const pool: Pool = { identity: {}, take: () => new Promise((resolve) => queue.push(resolve)) };
  const release = vi.fn<() => void>();
  const outcomes: string[] = [];
  for (let call = 0; call < 3; call += 1)
    borrow(pool, 'a', undefined).then(
      () => outcomes.push('served'),
      (error) => outcomes.push(error.code),
    );
  for (const afterMs of [20_000, 20_000, 30_001]) {
    await vi.advanceTimersByTimeAsync(afterMs);
    queue.shift()?.(Object({ release }));
  }
  await vi.advanceTimersByTimeAsync(0);
  expect(outcomes).toEqual(['served', 'served', 'UNAVAILABLE']);
  expect(release).toHaveBeenCalledOnce();
});
