// @module-tag postgres
import { setImmediate } from 'node:timers/promises';
import { Client } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createDatabase, queryOnce } from '../../../test/support/postgres.js';
import { TcpProxy } from '../../../test/support/tcp-proxy.js';
import { createPostgresStores } from './postgres-stores.js';
import { CHECKPOINT_TABLE, STORE_TABLE } from './schema-names.js';
import { QUICK_CHECKS } from './test-support/cut-points.js';
import { append, CLUSTER, command, failureOf, loadedStoreAt, meta, N1, storeAt } from './test-support/log-stores.js';

describe('confirmClaim on Postgres', () => {
  it('writes nothing, and follows a row that VACUUM FULL has moved', async () => {
    const url = await createDatabase();
    const store = await loadedStoreAt(url);
    await store.persist(append(command(1)));
    await queryOnce(url, `VACUUM FULL ${STORE_TABLE}`);
    const version = () => queryOnce(url, `SELECT ctid, xmin, xmax FROM ${STORE_TABLE}`);
    const before = await version();
    await store.confirmClaim();
    expect(await version()).toEqual(before);
    await store.persist(append(command(2)));
  });

  it("is fenced even if the next owner's row lies in the same place", async () => {
    const url = await createDatabase();
    const store = await loadedStoreAt(url);
    await queryOnce(url, `VACUUM FULL ${STORE_TABLE}`);
    await store.confirmClaim();
    await loadedStoreAt(url);
    await queryOnce(url, `VACUUM FULL ${STORE_TABLE}`);
    expect(await failureOf(store.confirmClaim())).toMatchObject({ code: 'fenced' });
  });

  it.each(['during', 'after'])('fails on a silent link, as does a write %s it, until the next load', async (when) => {
    const url = new URL(await createDatabase());
    await using proxy = await TcpProxy.into(url);
    const store = storeAt(url.href, { nodeId: N1, clusterId: CLUSTER, persistTimeoutMs: 2_000 });
    await store.load();
    proxy.blackhole();
    const confirmation = failureOf(store.confirmClaim());
    await (when === 'after' ? confirmation : setImmediate());
    expect(await failureOf(store.persist(append(command(1))))).toMatchObject({ code: 'unavailable' });
    expect(await confirmation).toMatchObject({ code: 'unavailable' });
    proxy.pass();
    expect((await store.load()).entries).toEqual([]);
    await store.confirmClaim();
  });
});

describe('a reload on a silent link', () => {
  it('succeeds once the link is back', async () => {
    const url = new URL(await createDatabase());
    await using proxy = await TcpProxy.into(url);
    const store = await loadedStoreAt(url.href);
    await store.persist(append(command(1)));
    proxy.silenceNextConnections(2);
    expect((await store.load()).entries).toHaveLength(1);
  });

  /** The client's own time-out is longer than the test's. */
  async function patientStores() {
    const direct = await createDatabase();
    const url = new URL(`${direct}?query_timeout=600000`);
    const proxy = await TcpProxy.into(url);
    const stores = createPostgresStores({ ...QUICK_CHECKS, url: url.href, persistTimeoutMs: 100 });
    onTestFinished(() => stores.logStore.close());
    onTestFinished(() => proxy[Symbol.asyncDispose]());
    await stores.logStore.load();
    return { ...stores, direct, proxy };
  }

  it('does not wait for the time-out of a checkpoint call whose bytes were dropped', async () => {
    const { logStore, checkpoints, proxy } = await patientStores();
    proxy.silenceOpenConnections();
    const staging = failureOf(checkpoints.stageSnapshot(meta(1)));
    await failureOf(logStore.persist(append(command(1))));
    expect(await staging).toMatchObject({ code: 'unavailable' });
    expect((await logStore.load()).entries).toEqual([]);
  });

  it('does not wait for its own time-out after the bytes of its claim were dropped', async () => {
    const { logStore, direct, proxy } = await patientStores();
    const other = new Client({ connectionString: direct });
    await other.connect();
    await other.query(`BEGIN; SELECT FROM ${CHECKPOINT_TABLE} FOR UPDATE`);
    const reload = failureOf(logStore.load());
    const waiting = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`;
    await expect.poll(() => queryOnce(direct, waiting)).toHaveLength(1);
    proxy.silenceOpenConnections();
    await other.end();
    expect(await reload).toMatchObject({ code: 'unavailable' });
    expect((await logStore.load()).entries).toEqual([]);
  });
});

describe.each(['write', 'confirmation'])('confirmClaim after the network has dropped a %s', (dropped) => {
  /** The log's connection never responds again, but new ones work. */
  async function stuckStore() {
    const direct = await createDatabase();
    const url = new URL(direct);
    const proxy = await TcpProxy.into(url);
    const store = storeAt(url.href, { nodeId: N1, clusterId: CLUSTER, persistTimeoutMs: 600_000 });
    onTestFinished(() => proxy[Symbol.asyncDispose]());
    await store.load();
    proxy.silenceOpenConnections();
    const write = dropped === 'write' ? failureOf(store.persist(append(command(1)))) : null;
    return { direct, proxy, store, write };
  }

  it('succeeds on a new connection, and the store loads again afterwards', async () => {
    const { proxy, store, write } = await stuckStore();
    await store.confirmClaim();
    await store.confirmClaim();
    proxy.cut();
    await write;
    await store.load();
    await store.persist(append(command(1)));
    await store.confirmClaim();
  });

  it('is fenced on the new connection too', async () => {
    const { direct, proxy, store, write } = await stuckStore();
    await store.confirmClaim();
    await loadedStoreAt(direct);
    expect(await failureOf(store.confirmClaim())).toMatchObject({ code: 'fenced' });
    proxy.cut();
    await write;
  });
});

it.for(['checkpoint', 'snapshot', 'truncation'] as const)(
  'fences the %s of a replaced process whose successor has moved on',
  async (call) => {
    const options = { ...QUICK_CHECKS, url: await createDatabase() };
    const [old, next] = [createPostgresStores(options), createPostgresStores(options)];
    onTestFinished(async () => void (await Promise.all([old.logStore.close(), next.logStore.close()])));
    await old.logStore.load();
    await old.logStore.persist(append(command(1)));
    const staging = await old.checkpoints.stageSnapshot(meta(1));
    await next.logStore.load();
    await next.logStore.persist(append(command(2)));
    await next.checkpoints.save({ meta: meta(2), changes: [] });
    await next.checkpoints.compactLog(meta(2));
    const calls = {
      checkpoint: () => old.checkpoints.save({ meta: meta(1), changes: [] }),
      snapshot: () => old.checkpoints.installSnapshot({ staging, hardState: null, keepsTail: true }),
      truncation: () => old.logStore.persist({ ...append(), truncateFrom: meta(1).index }),
    };
    await expect(calls[call]()).rejects.toMatchObject({ code: 'fenced' });
  },
);

it('does not confirm a lost claim by requiring a cluster version that the store already has', async () => {
  const url = await createDatabase();
  const old = storeAt(url, { nodeId: N1, clusterId: CLUSTER });
  await old.load();
  await old.requireClusterVersion(9);
  await old.load();
  await loadedStoreAt(url);
  const [confirmation] = await Promise.allSettled([old.confirmClaim(), old.requireClusterVersion(9)]);
  expect(confirmation).toMatchObject({ status: 'rejected', reason: { code: 'fenced' } });
});
