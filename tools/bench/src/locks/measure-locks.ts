import { connect, type Latchkey, type Lock } from '@latchkey/sdk';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { summarize } from '../statistics.js';
import { loop } from '../workloads.js';

const LOAD = { inFlight: 64, durationMs: 1_500 };
const ROUNDS = 5;
const NAME_COUNT = 10_000;
const SAMPLES = 1_000;
const HELD_LOCKS = 100_000;
const FILL_BATCH = 1_000;

/** Compares the lock kinds, short and long queues, and an empty cluster with a full one. */
export async function measureLocks(): Promise<void> {
  await using cluster = await UpCluster.start({ storage: 'postgres' });
  // The long TTL keeps the queue measurement from warning about waits behind the same client.
  await using client = await connect({ endpoints: [(await cluster.settledLeader()).clientUrl], sessionTtlMs: 120_000 });
  await compareKinds(client);
  report('release with 200 and 2,000 waiters', await releaseMs(client, 200), await releaseMs(client, 2_000));
  const emptyMs = await acquireMs(client);
  for (let held = 0; held < HELD_LOCKS; held += FILL_BATCH)
    await Promise.all(Array.from({ length: FILL_BATCH }, (_, index) => client.lock(`held/${held + index}`).acquire()));
  report('acquire with 0 and 100,000 locks held', emptyMs, await acquireMs(client));
}

/** The kinds take turns, so that all meet the same machine. */
async function compareKinds(client: Latchkey): Promise<void> {
  const kinds: { title: string; acquire: (name: string) => Promise<Lock>; rates: number[] }[] = [
    { title: 'exclusive', acquire: (name) => client.lock(name).acquire(), rates: [] },
    { title: 'shared', acquire: (name) => client.rwLock(name).read().acquire(), rates: [] },
    { title: 'semaphore', acquire: (name) => client.semaphore(name, { permits: 4 }).acquire(), rates: [] },
  ];
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const { acquire, rates } of kinds) {
      const { perSecond } = await loop(LOAD, async (position) =>
        (await acquire(`bench/${position % NAME_COUNT}`)).release(),
      );
      rates.push(perSecond);
    }
  }
  const exclusive = summarize(kinds[0]?.rates ?? []).p50;
  for (const { title, rates } of kinds) {
    const { p50 } = summarize(rates);
    console.log(`${title} pairs, ${LOAD.inFlight} in flight: ${p50.toFixed(0)}/s (× ${(p50 / exclusive).toFixed(2)})`);
  }
}

/** Each holder is replaced by a new waiter, so the queue keeps its length. */
async function releaseMs(client: Latchkey, waiterCount: number): Promise<number> {
  const handle = client.rwLock(`queue/${waiterCount}`).write();
  const queue = Array.from({ length: waiterCount + 1 }, () => handle.acquire());
  const timesMs: number[] = [];
  for (const next of queue) {
    const lock = await next;
    const startMs = performance.now();
    await lock.release();
    if (timesMs.length === SAMPLES) continue;
    timesMs.push(performance.now() - startMs);
    queue.push(handle.acquire());
  }
  return summarize(timesMs).p50;
}

async function acquireMs(client: Latchkey): Promise<number> {
  const timesMs: number[] = [];
  for (let sample = 0; sample < SAMPLES; sample += 1) {
    const startMs = performance.now();
    const lock = await client.lock(`bench/${sample}`).acquire();
    timesMs.push(performance.now() - startMs);
    await lock.release();
  }
  return summarize(timesMs).p50;
}

function report(title: string, firstMs: number, secondMs: number): void {
  console.log(
    `${title}: p50 ${firstMs.toFixed(2)} ms and ${secondMs.toFixed(2)} ms (× ${(secondMs / firstMs).toFixed(2)})`,
  );
}
