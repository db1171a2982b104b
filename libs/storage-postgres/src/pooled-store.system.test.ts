import { describe, expect, it, onTestFinished } from 'vitest';
import { createLogin, createManagedDatabase } from '../../../test/support/managed-postgres.js';
import { PooledApplication, stateOfSessions } from '../../../test/support/pooled-application.js';
import { Pooler } from '../../../test/support/poolers.js';
import { queryOnce, urlOfDatabase, useOwnPostgres } from '../../../test/support/postgres.js';
import { PostgresServer } from '../../../test/support/replicated-postgres.js';
import { TcpProxy } from '../../../test/support/tcp-proxy.js';
import { StoreConnection } from './connection/store-connection.js';
import { openStoppedPostgresStore } from './open-stopped-store.js';
import { BusyStore, expectWholeStore, openSession, SLACK_BYTES } from './test-support/busy-store.js';
import { append, CLUSTER, command, failureOf, loadedStoreAt, N1, storeAt } from './test-support/log-stores.js';

// A transaction in any database of the server can keep old rows.
useOwnPostgres();

const POOL_SIZE = 3;
const LOCK_STORE = 'BEGIN; SELECT FROM latchkey.store FOR UPDATE';

describe('a store behind pgbouncer in transaction mode', { tags: ['postgres', 'pgbouncer'] }, () => {
  it('is created, written, tended, scrubbed and read by a backup without a trace in a busy pool', async () => {
    const { url, adminUrl } = await createManagedDatabase();
    await using pooler = await Pooler.pgbouncer(url, { poolSize: POOL_SIZE });
    await using application = new PooledApplication(pooler.url, POOL_SIZE, 1);
    const store = await BusyStore.open(pooler.url);
    const stranger = (await createLogin(adminUrl, 'shop')).href;
    const report = await openSession(stranger, 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT');
    for (let round = 0; round < 4; round += 1) await Promise.all([store.work(200), store.upkeep.runRound()]);
    await report.query('COMMIT');
    await expect.poll(() => store.upkeep.runRound().then(() => store.sizeOf('store'))).toBeLessThanOrEqual(SLACK_BYTES);
    await store.log.confirmClaim();
    await store.log.close();
    const stopped = await openStoppedPostgresStore(pooler.url);
    await stopped.close();
    expect(stopped.durable.checkpoint?.index).toBe(store.lastIndex);
    expect(await expectWholeStore(pooler.url)).toBe(store.lastIndex);
    await application[Symbol.asyncDispose]();
    expect(application.transactionCount).toBeGreaterThan(0);
    expect([...application.found, ...application.failures]).toEqual([]);
    expect((await stateOfSessions(pooler.url, POOL_SIZE)).flat()).toEqual([]);
  });

  it('is created once by processes that start together on a single session', async () => {
    await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url, { poolSize: 1 });
    const loads = await Promise.allSettled([1, 2, 3].map(() => storeAt(pooler.url).load()));
    const codes = loads.map((load) => (load.status === 'fulfilled' ? 'loaded' : load.reason.code));
    expect(codes.filter((code) => code !== 'fenced')).toContain('loaded');
    expect(codes.filter((code) => code !== 'fenced' && code !== 'loaded')).toEqual([]);
  });

  it("ends a frozen process's transaction, but waits for the application's on the same session", async () => {
    const { url } = await createManagedDatabase();
    await using pooler = await Pooler.pgbouncer(url, { poolSize: POOL_SIZE });
    const options = { nodeId: N1, clusterId: CLUSTER, lockCheckIntervalMs: 20 };
    await (await loadedStoreAt(pooler.url)).close();
    // With another name, only the mark tells whose the transaction is.
    const frozen = await StoreConnection.open(`${pooler.url}?application_name=renamed`, 'latchkey n1');
    onTestFinished(() => frozen.destroy());
    await frozen.client.query(LOCK_STORE);
    await storeAt(pooler.url, options).load();
    await expect(frozen.client.query('COMMIT')).rejects.toThrow(/terminat|not queryable/);

    const application = await openSession(pooler.url, LOCK_STORE);
    const loading = storeAt(pooler.url, options).load();
    const waited = `SELECT FROM pg_stat_activity
      WHERE datname = current_database() AND wait_event_type = 'Lock' AND query_start < now() - interval '1 s'`;
    await expect.poll(() => queryOnce(url, waited)).toHaveLength(1);
    await application.query('COMMIT');
    await loading;
    await application.end();
  });

  it('writes and confirms nothing on a copy to which the pooler has moved its idle connection', async () => {
    await using original = await PostgresServer.start();
    const url = new URL((await createManagedDatabase(original.url)).url);
    const databaseName = url.pathname.slice(1);
    await using link = await TcpProxy.into(url);
    await using pooler = await Pooler.pgbouncer(url.href);
    const store = await loadedStoreAt(pooler.url);
    await store.persist(append(command(1)));
    const reader = await StoreConnection.open(pooler.url, 'latchkey n1');
    onTestFinished(() => reader.destroy());
    await using copy = await PostgresServer.startOn(await original.baseBackup());
    link.moveTo(copy.port);
    link.cut();
    await expect.poll(() => queryOnce(pooler.url, 'SELECT inet_server_port() AS port')).toEqual([{ port: copy.port }]);
    const failure = await failureOf(store.persist(append(command(2))));
    expect(failure).toMatchObject({ code: 'unavailable', message: expect.stringContaining('was replaced') });
    for (const text of ['SELECT', 'BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY'])
      await expect(reader.client.query(text)).rejects.toThrow('was replaced');
    const written = await queryOnce(urlOfDatabase(copy.url, databaseName), 'SELECT last_index FROM latchkey.store');
    expect(written).toEqual([{ last_index: '1' }]);
  });
});
