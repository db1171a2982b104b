import type { Latchkey } from '@latchkey/sdk';
import { summarize, type Summary } from './statistics.js';

const VALUE = new Uint8Array(256).fill(0x61);
const LARGE_VALUE = new Uint8Array(500_000).fill(0x61);
const WATCH_COUNT = 100;
const KEY_COUNT = 10_000;
const keyAt = (position: number) => `bench/${position % KEY_COUNT}`;

export type Throughput = { readonly perSecond: number; readonly latencyMs: Summary };

/** Repeats `operation` for `durationMs` with so many in flight at every moment. */
export async function loop(
  options: { readonly inFlight: number; readonly durationMs: number },
  operation: (position: number, worker: number) => Promise<unknown>,
): Promise<Throughput> {
  const latencies: number[] = [];
  const startMs = performance.now();
  const endMs = startMs + options.durationMs;
  let position = 0;
  const worker = async (_: unknown, index: number) => {
    while (performance.now() < endMs) {
      const sentMs = performance.now();
      await operation(position++, index);
      latencies.push(performance.now() - sentMs);
    }
  };
  await Promise.all(Array.from({ length: options.inFlight }, worker));
  const elapsedSeconds = (performance.now() - startMs) / 1000;
  return { perSecond: latencies.length / elapsedSeconds, latencyMs: summarize(latencies) };
}

export const put = (client: Latchkey) => (position: number) => client.kv.put(keyAt(position), VALUE);

export const linearizableGet = (client: Latchkey) => (position: number) => client.kv.get(keyAt(position));

/** As applications take locks: with a limit for the wait, an owner, and a signal. */
export const lockedRun = (client: Latchkey) => (position: number) =>
  client.lock(keyAt(position)).run(({ signal }) => signal.throwIfAborted(), { waitMs: 5_000, owner: { job: 'bench' } });

/** Uncontended: every pair has a lock name of its own among the keys. */
export const lockPair = (client: Latchkey) => async (position: number) => {
  const lock = await client.lock(`bench/${position % KEY_COUNT}`).acquire();
  await lock.release();
};

/** With a fleet, each call waits in the queue of one lock. */
export const handoff = (client: Latchkey) => (): Promise<void> => lockPair(client)(0);

/** Opens many watches on a key, and waits until one large value has reached them all. */
export const watchFanOut = (client: Latchkey) => async (position: number) => {
  const watches = Array.from({ length: WATCH_COUNT }, () => client.kv.watch(keyAt(position)));
  await Promise.all(watches.map(({ opened }) => opened));
  await client.kv.put(keyAt(position), LARGE_VALUE);
  for (const watch of watches) {
    await watch.next();
    await watch.return();
  }
};
