import { expect, it } from 'vitest';
import { whenAborted } from '../../waiting/races.js';
import { LeaderOnly, Partitioned, type LeaderContext, type PartitionContext } from '../index.js';
import { cluster, logged, startReplica, useReplicas } from '../test-support/replicas.js';

useReplicas();

type Context = LeaderContext | PartitionContext;
const LIMIT = { progressTimeoutMs: 5_000 };

/** Its calls make no progress by themselves. With `ignoresSignal`, they last until `end`. */
function workOf(ignoresSignal: boolean): {
  calls: [object, Context][];
  call: (replica: object, context: Context) => Promise<void>;
  end: () => void;
} {
  const [calls, ended] = [new Array<[object, Context]>(), new AbortController()];
  const call = (replica: object, context: Context): Promise<void> => {
    calls.push([replica, context]);
    return whenAborted(ignoresSignal ? ended.signal : context.signal);
  };
  return { calls, call, end: () => ended.abort() };
}

for (const kind of ['leader', 'partition'] as const)
  it.each([true, false])(
    `passes a ${kind}'s work on once its progress stops; it ignores its signal: %s`,
    async (ignoresSignal) => {
      const { calls, call, end } = workOf(ignoresSignal);
      class Worker {
        @(kind === 'leader' ? LeaderOnly('outbox', LIMIT) : Partitioned('outbox', { count: 1, ...LIMIT }))
        relay(context: Context) {
          return call(this, context);
        }
      }
      try {
        for (let count = 0; count < 2; count += 1) await startReplica({ providers: [Worker] });
        await cluster.advanceTime(3_500);
        for (let count = 0; count < 5; count += 1) {
          calls[0]?.[1].progress();
          await cluster.advanceTime(4_000);
        }
        expect(calls.map(([, { signal }]) => signal.aborted)).toEqual([false]);
        await cluster.advanceTime(2_000);
        expect(calls.map(([, { signal }]) => signal.reason?.details.reason)).toEqual(['progressTimeoutMs', undefined]);
        expect(calls[1]?.[0]).not.toBe(calls[0]?.[0]);
        expect(logged).toContainEqual(expect.stringContaining('has not called progress()'));
      } finally {
        end();
      }
    },
  );

it('limits each call of a method that the module does not start, and not the time between them', async () => {
  class Cleanup {
    @LeaderOnly('cleanup', { autoStart: false, ...LIMIT })
    async purge(work: Promise<void>) {
      await work;
      return 'purged';
    }
  }
  const cleanup = (await startReplica({ providers: [Cleanup] })).get(Cleanup);
  await cluster.advanceTime(100);
  await cleanup.purge(Promise.resolve());
  await cluster.advanceTime(20_000);
  expect(logged).toEqual([]);
  const ended = new AbortController();
  void cleanup.purge(whenAborted(ended.signal));
  await cluster.advanceTime(5_100);
  const skipped = await cleanup.purge(Promise.resolve());
  ended.abort();
  expect(skipped).toBeUndefined();
});
