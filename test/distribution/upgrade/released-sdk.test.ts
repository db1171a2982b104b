// The released SDK on current nodes.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { connect, type Latchkey } from '@latchkey/sdk';
import { newEncryptionKey } from '../../../apps/cli/src/cluster/encryption-keys.js';
import { ServerCluster } from '../../support/server-cluster.js';
import { STEADY_LEADER } from '../../support/stalls.js';
import { waitFor } from '../../support/wait-for.js';
import { importReleasedSdk, RELEASE } from './released-build.js';

const PATIENT = { sessionTtlMs: 60_000, requestTimeoutMs: 60_000 };

const sdk = await importReleasedSdk();
let cluster: ServerCluster;
let client: Latchkey;
let other: Latchkey;
beforeAll(async () => {
  cluster = await ServerCluster.start({
    storage: 'embedded',
    settings: { ...STEADY_LEADER, LATCHKEY_ENCRYPTION_KEYS: newEncryptionKey() },
  });
  client = await sdk.connect({ endpoints: cluster.endpoints, ...PATIENT });
  other = await sdk.connect({ endpoints: [cluster.url(await cluster.follower())], ...PATIENT });
});
afterAll(async () => {
  await Promise.all([client?.close(), other?.close()]);
  await cluster[Symbol.asyncDispose]();
});

it('writes, reads, lists and deletes keys', async () => {
  const { revision } = await client.kv.put('kv/a', 'Grüße');
  await client.kv.put('kv/b', Uint8Array.of(0, 255));
  expect((await other.kv.put('kv/a', 'new', { previous: true })).previous?.text()).toBe('Grüße');
  expect((await other.kv.get('kv/a', { revision }))?.text()).toBe('Grüße');
  expect([...((await other.kv.get('kv/b'))?.value ?? [])]).toEqual([0, 255]);
  expect(await client.kv.range({ prefix: 'kv/' }, { limit: 1 })).toMatchObject({
    count: 2,
    more: true,
    entries: [{ key: 'kv/a', version: 2, createRevision: revision }],
  });
  expect(await client.kv.delete({ prefix: 'kv/' })).toMatchObject({ deleted: 2 });
  expect(await client.kv.get('kv/a')).toBeNull();
});

it('is listed as an instance, rejects a bad setting and tries a good one as a canary', async () => {
  await using service = await sdk.connect({ endpoints: cluster.endpoints, clientName: 'orders', ...PATIENT });
  using live = await service.config('fleet').live('limits', { validate: z.object({ max: z.int().default(0) }) });
  const config = other.config('fleet');
  await expect.poll(() => config.status()).toMatchObject({ instances: [{ name: 'orders', version: RELEASE.version }] });
  const bad = await config.rollout([{ key: 'limits/max', value: 'many' }], { stages: [] });
  await expect(bad.done()).rejects.toBeInstanceOf(sdk.RolloutAbortedError);
  await (await config.rollout([{ key: 'limits/max', value: 1 }], { stages: [1], bakeMs: 0 })).done();
  expect(live.value.max).toBe(1);
  await expect(config.set('limits/max', 'many')).rejects.toMatchObject({ code: 'STRICT_REFUSED' });
  await expect(config.set('limits/mxa', 2)).rejects.toMatchObject({ code: 'STRICT_REFUSED' });
  await config.waitForInstances((await config.set('limits/max', 2)).revision);
  await config.undo();
  expect((await config.get('limits/max'))?.value).toBe(1);
});

it('counts as rejecting a secret that it would get as the mask', async () => {
  const config = other.config('masks');
  await config.set('db/password', 'correct-horse');
  using live = await client.config('masks').live<{ password: string }>('db');
  const check = await config.rollout([{ key: 'db/password', value: 'new', secret: true }], { stages: [] });
  await expect(check.done()).rejects.toThrow('deploy it with reveal: true');
  expect(live.value.password).toBe('correct-horse');
});

it('runs both branches of a transaction', async () => {
  const create = (): Promise<unknown> =>
    client.kv
      .txn()
      .if(sdk.compare('txn').version.equals(0))
      .then(sdk.operation.put('txn', '1'))
      .else(sdk.operation.get('txn'))
      .commit();
  expect(await create()).toMatchObject({ succeeded: true, responses: [{ op: 'put' }] });
  expect(await create()).toMatchObject({ succeeded: false, responses: [{ entries: [{ key: 'txn' }] }] });
});

it('follows configuration, reads its history and rolls it back', async () => {
  const config = client.config('shop');
  const { revision } = await config.set('limits/max', 1);
  using live = await other.config('shop').live<{ max: number }>('limits');
  await using watch = other.config('shop').watch('', { fromRevision: revision + 1 });
  await config.set('limits/max', 2);
  expect((await watch.next()).value).toMatchObject({ type: 'set', key: 'limits/max', value: 2, previous: 1 });
  await waitFor('the live value', () => (live.value.max === 2 ? true : null));
  await config.rollback('limits/max', { toRevision: revision });
  expect((await config.history('limits/max')).map(({ value }) => value)).toEqual([1, 2, 1]);
});

it('queues for a lock and gets a higher fencing token', async () => {
  const held = await client.lock('job').acquire({ owner: 'first' });
  await expect(other.lock('job').acquire({ waitMs: 0 })).rejects.toBeInstanceOf(sdk.LockHeldError);
  const waiting = other.lock('job').acquire({ owner: 'second' });
  await waitFor('the waiter', async () => (await client.lock('job').inspect()).queue[0]);
  expect((await client.listLocks()).locks).toMatchObject([
    { name: 'job', holders: [{ owner: 'first' }], queue: [{ owner: 'second', position: 1 }] },
  ]);
  await held.release();
  await using next = await waiting;
  expect(next.fencingToken).toBeGreaterThan(held.fencingToken);
});

it.each(['released', 'current'])('excludes the current SDK in each kind of lock that the %s one holds', async (age) => {
  await using current = await connect({ endpoints: cluster.endpoints, ...PATIENT });
  const [holder, rival] = age === 'released' ? [client, current] : [current, client];
  const kinds = [
    (each: Latchkey) => each.lock(`${age}/plain`),
    (each: Latchkey) => each.rwLock(`${age}/rw`).write(),
    (each: Latchkey) => each.semaphore(`${age}/semaphore`, { permits: 1 }),
    (each: Latchkey) => each.lockAll([`${age}/a`, `${age}/b`]),
    (each: Latchkey) => each.timedLock(`${age}/timed`, { ttlMs: 600_000 }),
  ];
  for (const lockOf of kinds) {
    const held = await lockOf(holder).acquire();
    expect(await lockOf(rival).tryAcquire()).toBeNull();
    const waiting = lockOf(rival).acquire();
    await held.release();
    const next = await waiting;
    expect(next.fencingToken).toBeGreaterThan(held.fencingToken);
    await next.release();
  }
});

it('learns that its lock was released by force', async () => {
  const lock = await client.lock('forced').acquire();
  await fetch(`${cluster.url('n1')}/v1/locks/forced`, { method: 'DELETE' });
  expect(await waitFor('the abort', () => lock.signal.reason)).toBeInstanceOf(sdk.LockNotHeldError);
});

it('campaigns, proclaims and resigns', async () => {
  const leadership = await client.election('scheduler').campaign('a');
  await using observer = other.election('scheduler').observe();
  expect((await observer.next()).value).toMatchObject({ value: 'a', fencingToken: leadership.fencingToken });
  await leadership.proclaim('b');
  expect((await observer.next()).value).toMatchObject({ value: 'b' });
  await leadership.resign();
  expect(await other.election('scheduler').leader()).toBeNull();
});

it('renews a lease, and revokes it with its keys', async () => {
  const lease = await client.lease({ ttlMs: 9_000 });
  await client.kv.put('leased', 'x', { lease: lease.id });
  let leastMs = lease.remainingMs;
  await waitFor('a renewal', () => {
    leastMs = Math.min(leastMs, lease.remainingMs);
    return lease.remainingMs > leastMs ? true : null;
  });
  await lease.revoke();
  expect(await other.kv.get('leased')).toBeNull();
});

it('gets the errors that it has classes for', async () => {
  const { revision } = await client.kv.put('errors', '1');
  await expect(client.kv.put('errors', '2', { ifRevision: 0 })).rejects.toBeInstanceOf(sdk.RevisionMismatchError);
  await client.kv.compact(revision);
  await expect(client.kv.get('errors', { revision: 2 })).rejects.toBeInstanceOf(sdk.CompactedError);
});

it('keeps its lock and its watch when the leader is killed', async () => {
  const lock = await client.lock('failover').acquire();
  await using watch = client.kv.watch('after');
  await watch.opened;
  await cluster.kill(await cluster.leader());
  const { revision } = await client.kv.put('after', 'x');
  expect((await watch.next()).value).toMatchObject({ type: 'put', revision });
  expect((await client.lock('failover').inspect()).holders).toMatchObject([{ fencingToken: lock.fencingToken }]);
  expect(cluster.runningIds).toContain((await client.status()).node?.nodeId);
});
