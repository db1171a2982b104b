// @module-tag postgres
import { describe, expect, it } from 'vitest';
import { Client } from 'pg';
import {
  createDatabase,
  queryOnce,
  restartPostgres,
  testPostgres,
  urlOfDatabase,
  useOwnPostgres,
} from '../../../test/support/postgres.js';
import { SHORT_TIMEOUT_MS } from '../../../test/support/stalls.js';
import { TcpProxy } from '../../../test/support/tcp-proxy.js';
import {
  append,
  CLUSTER,
  command,
  failureOf,
  indicesOf,
  loadedStoreAt,
  N1,
  storeAt,
} from './test-support/log-stores.js';

useOwnPostgres();

describe('database that cannot be reached', () => {
  it('says that the password is wrong, and never tells the password', async () => {
    const url = new URL(await createDatabase());
    url.password = 'not-the-password';
    const error = await failureOf(storeAt(url.href).load());
    expect(error.code).toBe('unavailable');
    expect(error.message).toMatch(/password authentication failed/);
    expect(JSON.stringify([error.message, error.stack, String(error.cause)])).not.toContain('not-the-password');
  });

  it('says which database does not exist', async () => {
    const { url } = await testPostgres();
    const error = await failureOf(storeAt(urlOfDatabase(url, 'nowhere')).load());
    expect(error).toMatchObject({
      code: 'unavailable',
      message: expect.stringMatching(/database "nowhere" does not exist/),
    });
    expect(error.message).not.toContain(new URL(url).password);
  });

  it('says where nothing listens', async () => {
    const error = await failureOf(storeAt('postgres://user:secret@127.0.0.1:1/name').load());
    expect(error.code).toBe('unavailable');
    expect(error.message).toBe('database user@127.0.0.1:1/name: connection refused (ECONNREFUSED)');
  });

  it('does not echo an invalid address, since the password could be anywhere in it', async () => {
    const error = await failureOf(storeAt('secret').load());
    expect(error).toMatchObject({ code: 'unavailable' });
    expect(error.message).not.toContain('secret');
  });

  it('can be loaded once it is back', async () => {
    const url = await createDatabase();
    const store = await loadedStoreAt(url);
    await store.persist(append(command(1)));
    await restartPostgres();
    const error = await failureOf(store.persist(append(command(2))));
    expect(error.code).toBe('unavailable');
    expect(indicesOf((await store.load()).entries)).toEqual([1]);
    await store.persist(append(command(2)));
    expect(indicesOf((await storeAt(url).load()).entries)).toEqual([1, 2]);
  });
});

describe('connection lost while a batch is written, FAILURE-MODES 27', () => {
  it('leaves the outcome unknown when the answer is lost; the batch is there, and a load shows it', async () => {
    const url = new URL(await createDatabase());
    await using proxy = await TcpProxy.into(url);
    const store = await loadedStoreAt(url.href);
    await store.persist(append(command(1)));
    proxy.loseReplies(() => true);
    expect(await failureOf(store.persist(append(command(2))))).toMatchObject({ code: 'outcomeUnknown' });
    proxy.pass();
    expect(indicesOf((await store.load()).entries)).toEqual([1, 2]);
    await store.persist(append(command(3)));
  });

  it('leaves it unknown when the server ends the session in the middle; nothing of the batch is there', async () => {
    const url = await createDatabase();
    const store = await loadedStoreAt(url);
    await store.persist(append(command(1)));
    // A lock on the table holds the write up until its session is ended.
    const ended = queryOnce(
      url,
      `DO $$ BEGIN
         LOCK TABLE latchkey.log_batch IN EXCLUSIVE MODE;
         FOR attempt IN 1..1000 LOOP
           PERFORM pg_stat_clear_snapshot();
           PERFORM pg_terminate_backend(pid) FROM pg_stat_activity
             WHERE datname = current_database() AND wait_event_type = 'Lock';
           EXIT WHEN FOUND;
           PERFORM pg_sleep(0.01);
         END LOOP;
       END $$`,
    );
    await waitForLock(url);
    expect(await failureOf(store.persist(append(command(2))))).toMatchObject({ code: 'outcomeUnknown' });
    await ended;
    expect(indicesOf((await store.load()).entries)).toEqual([1]);
    await store.persist(append(command(2)));
  });

  it('refuses further writes until it has loaded again', async () => {
    const url = new URL(await createDatabase());
    await using proxy = await TcpProxy.into(url);
    const store = await loadedStoreAt(url.href);
    proxy.loseReplies(() => true);
    await failureOf(store.persist(append(command(1))));
    await expect(store.persist(append(command(1)))).rejects.toThrow(/before it was loaded/);
  });
});

describe('write that the server does not answer, FAILURE-MODES 30', () => {
  it('times out with an unknown outcome; a load waits for the old session to finish, and reads its write', async () => {
    const url = await createDatabase();
    const store = storeAt(url, { nodeId: N1, clusterId: CLUSTER, persistTimeoutMs: SHORT_TIMEOUT_MS });
    await store.load();
    await store.persist(append(command(1)));
    const client = new Client({ connectionString: url });
    await client.connect();
    await client.query('BEGIN; LOCK TABLE latchkey.log_batch IN ACCESS EXCLUSIVE MODE');
    const error = await failureOf(store.persist(append(command(2))));
    expect(error).toMatchObject({ code: 'outcomeUnknown', summary: 'the database does not answer' });
    const loading = store.load();
    await client.end();
    const indices = indicesOf((await loading).entries);
    expect([[1], [1, 2]]).toContainEqual(indices);
    await store.persist(append(command(indices.length + 1)));
    // The abandoned session wrote nothing in between.
    expect(indicesOf((await storeAt(url).load()).entries)).toEqual([...indices, indices.length + 1]);
  });
});

async function waitForLock(url: string): Promise<void> {
  const held = `SELECT 1 FROM pg_locks WHERE mode = 'ExclusiveLock' AND relation = 'latchkey.log_batch'::regclass`;
  while ((await queryOnce(url, held)).length === 0);
}
