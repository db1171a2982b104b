import { expect, it } from 'vitest';
import { CORES } from '../client-internals.js';
import { startVirtualCluster } from '../test-support/virtual-cluster.js';

const TTL_MS = 20_000;
const RECOVERY_MS = 4_000;

async function start() {
  const cluster = await startVirtualCluster({ nodes: 3 });
  const client = await cluster.connect({ sessionTtlMs: TTL_MS });
  const outage = async () => {
    const killed = [await cluster.killLeader(), await cluster.killLeader()];
    await cluster.advanceTime(TTL_MS + 2_000);
    for (const id of killed) await cluster.restart(id);
    await cluster.advanceTime(RECOVERY_MS);
  };
  return { cluster, client, outage, held: async () => (await client.listLocks()).locks.map(({ name }) => name) };
}

it('frees the locks, leaderships and keys of lost leases once the cluster is back', async () => {
  const { client, outage, held } = await start();
  await client.lock('plain').acquire();
  await client.election('boss').campaign(1);
  await client.kv.put('registered', '', { lease: (await client.lease({ ttlMs: TTL_MS })).id });
  await outage();
  expect([await held(), await client.election('boss').leader(), await client.kv.get('registered')]).toEqual([
    [],
    null,
    null,
  ]);
});

it('keeps a lock with a delay for that delay, and frees the others at once', async () => {
  const { cluster, client, outage } = await start();
  await client.lock('delayed', { lockDelayMs: 8_000 }).acquire();
  await client.lock('plain').acquire();
  await outage();
  expect(await client.lock('plain').tryAcquire()).not.toBeNull();
  await expect(client.lock('delayed').acquire({ waitMs: 0 })).rejects.toThrow('a session that this client has lost');
  await cluster.advanceTime(8_000);
  expect(await client.lock('delayed').tryAcquire()).not.toBeNull();
});

it('leaves a holder the time that it was promised, if the session is given up early', async () => {
  const { cluster, client, held } = await start();
  const lock = await client.lock('plain').acquire();
  await cluster.advanceTime(TTL_MS * 1.1);
  const { remainingMs } = lock;
  CORES.get(client)?.session?.lose('a release was refused');
  await cluster.advanceTime(Math.floor(remainingMs));
  expect(await held()).toEqual(['plain']);
});

it('frees a lock of a session that was given up early as soon as its holder has finished', async () => {
  const { cluster, client, held } = await start();
  const other = await cluster.connect();
  const locks = [
    await client.lock('plain').acquire(),
    await client.rwLock('shared').read(),
    await client.lock('delayed', { lockDelayMs: 1_000 }).acquire(),
  ];
  await client.lock('busy').acquire();
  const leadership = await client.election('boss').campaign(1);
  CORES.get(client)?.session?.lose('the main thread was blocked');
  await Promise.all([...locks.map((lock) => lock.release()), leadership.resign()]);
  await cluster.advanceTime(100);
  expect([await held(), await other.election('boss').leader()]).toEqual([['busy', 'delayed'], null]);
});

it('takes the waiters of such a session out of their queues', async () => {
  const { cluster, client } = await start();
  const first = await (await cluster.connect()).lock('plain').acquire();
  let isGranted = false;
  const waiting = client.lock('plain').run(() => (isGranted = true));
  await cluster.advanceTime(100);
  CORES.get(client)?.session?.lose('the main thread was blocked');
  await cluster.advanceTime(100);
  await first.release();
  await cluster.advanceTime(100);
  expect(isGranted).toBe(true);
  await waiting;
});

it.each([0, 1_000])('records each lock lost in an outage as expired, beside a delay of %i ms', async (lockDelayMs) => {
  const { cluster, client, outage } = await start();
  const locks = [
    await client.lock('a', { lockDelayMs }).acquire(),
    await client.lock('b').acquire(),
    await client.rwLock('c').read(),
    await client.semaphore('d', { permits: 2 }).acquire(),
  ];
  for (const lock of locks) lock.signal.addEventListener('abort', () => void lock.release());
  await outage();
  await cluster.advanceTime(lockDelayMs);
  const holds = await Promise.all(['a', 'b', 'c', 'd'].map((name) => client.lock(name).history()));
  expect(holds.flat().map(({ endReason }) => endReason)).toEqual(locks.map(() => 'expired'));
});
