import { connect, LockHeldError } from '@latchkey/sdk';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createTestCluster, type TestCluster } from './index.js';

const TTL_MS = 10_000;

let cluster: TestCluster;

beforeEach(async () => {
  cluster = await createTestCluster();
});

afterEach(async () => {
  await cluster.close();
  vi.useRealTimers();
});

describe('a test cluster', () => {
  it('serves clients that connect with its options, and shares no memory with them', async () => {
    const client = await connect({ ...cluster.connectOptions, clientName: 'orders' });
    const value = Buffer.alloc(200, 1);
    await client.kv.put('key', value);
    value.fill(2);
    (await client.kv.get('key'))?.value.fill(3);
    expect((await client.kv.get('key'))?.value[0]).toBe(1);
  });

  it.each([1, 2, 7])('runs %i nodes beside another cluster, and keeps its data over restarts', async (nodes) => {
    await using other = await createTestCluster({ nodes });
    const config = (await other.connect()).config('app');
    await config.set('limit', 1);
    for (const id of other.nodeIds) await other.restart(id);
    expect(await config.get('limit')).toMatchObject({ value: 1 });
    expect(await (await cluster.connect()).config('app').get('limit')).toBeNull();
  });

  it('closes its clients, also partitioned and connecting ones', async () => {
    const client = await cluster.connect();
    await cluster.partition(client);
    const pending = Promise.allSettled([client.kv.get('key'), cluster.connect()]);
    await cluster.close();
    expect(await pending).toMatchObject([{ reason: { code: 'CLIENT_CLOSED' } }, { reason: { code: 'CLIENT_CLOSED' } }]);
    await expect(cluster.connect()).rejects.toThrow('the test cluster is closed');
  });

  it('names what is wrong with an argument', async () => {
    await using other = await createTestCluster({ nodes: 1 });
    await expect(createTestCluster({ nodes: 0 })).rejects.toThrow('from 1 to 7');
    await expect(createTestCluster({ size: 3 } as object)).rejects.toThrow('no option "size"');
    for (const ms of [-1, NaN, 1e12]) await expect(cluster.advanceTime(ms)).rejects.toThrow('from 0 to');
    await expect(cluster.partition(['n4'])).rejects.toThrow('the nodes are n1, n2, n3');
    await expect(cluster.expireSession(await other.connect())).rejects.toThrow("this cluster's connectOptions");
    await expect(other.connect({ endpoints: cluster.connectOptions.endpoints })).rejects.toThrow('is not a node');
    await expect(connect(JSON.parse(JSON.stringify(cluster.connectOptions)))).rejects.toThrow('platform');
  });
});

describe('time in a test cluster', () => {
  it('ends a wait at its deadline, while the holder and the leader stay', async () => {
    const { leaderId } = cluster;
    const [holder, waiter] = [await cluster.connect(), await cluster.connect()];
    const lock = await holder.lock('job').acquire();
    const failed = vi.fn<(error: unknown) => void>();
    waiter.lock('job').acquire({ waitMs: 60_000 }).catch(failed);
    await cluster.advanceTime(59_000);
    expect(failed).not.toHaveBeenCalled();
    await cluster.advanceTime(2_000);
    expect(failed).toHaveBeenCalledWith(expect.any(LockHeldError));
    expect([lock.signal.aborted, cluster.leaderId]).toEqual([false, leaderId]);
  });

  it('passes by itself, also under fake timers', async () => {
    vi.useFakeTimers();
    await using other = await createTestCluster();
    await (await other.connect()).lock('job').acquire();
    await expect((await other.connect()).lock('job').acquire({ waitMs: 30 })).rejects.toThrow(LockHeldError);
  });

  it('advances while a client sends requests without a pause', async () => {
    const client = await cluster.connect({ sessionTtlMs: 500 });
    const lock = await client.lock('job').acquire();
    const done = new AbortController();
    void cluster.advanceTime(1_500).then(() => done.abort());
    while (!done.signal.aborted) await client.kv.put('key', 'value');
    expect(lock.signal.aborted).toBe(false);
  });
});

describe('faults in a test cluster', () => {
  it.each([
    ['killed', (): Promise<unknown> => cluster.killLeader()],
    ['partitioned', (): Promise<unknown> => cluster.partition([cluster.leaderId ?? ''])],
  ])('keeps locks and watches when the leader is %s', async (_, fault) => {
    const client = await cluster.connect();
    const lock = await client.lock('job').acquire();
    const live = await client.config('app').live('limit');
    const { leaderId } = cluster;
    await fault();
    expect([leaderId, null]).not.toContain(cluster.leaderId);
    await Promise.all([client.config('app').set('limit', 2), cluster.advanceTime(2 * TTL_MS)]);
    expect([lock.signal.aborted, live.value]).toEqual([false, 2]);
  });

  it('is unavailable without a majority, until a node restarts', async () => {
    const client = await cluster.connect();
    const first = await cluster.killLeader();
    await cluster.killLeader();
    expect(cluster.leaderId).toBeNull();
    await expect(cluster.killLeader()).rejects.toThrow('needs a leader');
    const [read] = await Promise.allSettled([client.kv.get('key'), cluster.advanceTime(2 * TTL_MS)]);
    expect(read).toMatchObject({ reason: { code: 'UNAVAILABLE' } });
    await cluster.restart(first);
    expect(await client.kv.get('key')).toBeNull();
  });

  it("passes a partitioned client's lock on after its TTL", async () => {
    const [holder, other] = [await cluster.connect(), await cluster.connect()];
    const lock = await holder.lock('job').acquire();
    await cluster.partition(holder);
    await cluster.advanceTime(TTL_MS / 2);
    expect([lock.signal.aborted, await other.lock('job').tryAcquire()]).toEqual([false, null]);
    await cluster.advanceTime(TTL_MS);
    expect(lock.signal.aborted).toBe(true);
    expect((await other.lock('job').tryAcquire())?.fencingToken).toBeGreaterThan(lock.fencingToken);
    await cluster.heal();
    expect(await holder.lock('next').tryAcquire()).not.toBeNull();
  });

  it('expires one session, aborting its signals before the next grant', async () => {
    const [holder, waiter] = [await cluster.connect(), await cluster.connect()];
    const order: string[] = [];
    holder.on('sessionLost', () => order.push('sessionLost'));
    (await holder.lock('job').acquire()).signal.addEventListener('abort', () => order.push('aborted'));
    void waiter
      .lock('job')
      .acquire()
      .then(() => order.push('granted'));
    await cluster.advanceTime(100);
    await cluster.expireSession(holder);
    expect(order).toEqual(['aborted', 'sessionLost', 'granted']);
    expect(await holder.lock('next').tryAcquire()).not.toBeNull();
  });
});
