// @module-tag postgres
// A fenced write in an open transaction whose owner goes on without it.
import { AsyncLocalStorage } from 'node:async_hooks';
import { Client } from 'pg';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { fencedWrite, type SqlRunner } from '@latchkey/sdk';
import { planned } from '../../../apps/sdk/src/test-support/fake-postgres.js';
import { fence, FenceDatabase, insert, NOTE, startWrite } from './fence-database.js';

let database: FenceDatabase;
beforeAll(async () => {
  database = await FenceDatabase.create();
});
beforeEach(() => database.clear());

async function ownClient() {
  const sql = await database.client();
  const send = (text: string) => async () => void (await sql.query(text));
  return { sql, begin: send('BEGIN'), commit: send('commit;'), rollback: send('ROLLBACK') };
}

/** As before pg 8.21. */
async function olderClient() {
  const own = await ownClient();
  Object.assign(own.sql, { getTransactionStatus: undefined });
  return own;
}

async function ownRunner() {
  const sql = (await database.dataSource()).createQueryRunner();
  onTestFinished(() => sql.release());
  return {
    sql,
    begin: () => sql.startTransaction(),
    commit: () => sql.commitTransaction(),
    rollback: () => sql.rollbackTransaction(),
  };
}

const outside = AsyncLocalStorage.snapshot();
const second = (sql: SqlRunner) => insert(sql, 'second');

const CONNECTIONS = { 'a pg client': ownClient, 'an older pg client': olderClient, 'a query runner': ownRunner };

describe.each(Object.entries(CONNECTIONS))('on %s', (_, connect) => {
  it('commits no half of a write', async () => {
    const { sql, begin, commit, rollback } = await connect();
    await begin();
    const finish = await startWrite(sql);
    await expect(commit()).rejects.toThrow('cannot commit while a fenced write runs');
    await rollback();
    await expect(finish(second)).rejects.toThrow('its caller has rolled back');
    expect(await database.notes()).toEqual([]);
  });

  it('keeps a write out of the next transaction after a rollback', async () => {
    const { sql, begin, commit, rollback } = await connect();
    await begin();
    const finish = await startWrite(sql);
    await rollback();
    await begin();
    await insert(sql, 'next');
    await expect(finish(second)).rejects.toThrow('its caller has rolled back');
    await commit();
    expect(await database.notes()).toEqual(['next']);
  });

  it('refuses the commit after the rollback of a write has undone a statement of the caller', async () => {
    const { sql, begin, commit, rollback } = await connect();
    await begin();
    const finish = await startWrite(sql);
    await insert(sql, 'beside');
    await expect(finish(planned)).rejects.toThrow('planned');
    await expect(commit()).rejects.toThrow('has undone other statements');
    await rollback();
    await begin();
    await insert(sql, 'next');
    await commit();
    expect(await database.notes()).toEqual(['next']);
  });

  it('stores none of the writes that were queued when the caller rolled back', async () => {
    const { sql, begin, rollback } = await connect();
    await begin();
    const writes = [planned, ...['a', 'b', 'c'].map((text) => (same: SqlRunner) => insert(same, text))].map((write) =>
      fencedWrite(sql, fence(1), (same) => write(same)),
    );
    await Promise.all(writes).catch(rollback);
    await Promise.allSettled(writes);
    await fencedWrite(sql, fence(1), (same) => insert(same, 'next'));
    expect(await database.notes()).toEqual(['next']);
  });

  it("commits no half of a write's own transaction", async () => {
    const { sql, commit, rollback } = await connect();
    const finish = await startWrite(sql);
    await expect(commit()).rejects.toThrow('cannot commit while a fenced write runs');
    await rollback();
    await expect(finish(second)).rejects.toThrow('its caller has rolled back');
    expect(await database.notes()).toEqual([]);
  });

  it('ends the transaction at a refused commit, because the connection may go back to its pool', async () => {
    const { sql, begin, commit } = await connect();
    await begin();
    const finish = await startWrite(sql);
    await expect(commit()).rejects.toThrow('Await the write');
    await insert(sql, 'next');
    expect(await database.notes()).toEqual(['next']);
    await expect(finish(second)).rejects.toThrow('its caller has rolled back');
  });

  it('refuses a second commit too, which would store nothing', async () => {
    const { sql, begin, commit, rollback } = await connect();
    await begin();
    const finish = await startWrite(sql);
    await expect(commit()).rejects.toThrow('Await the write');
    await finish(second).catch(String);
    await expect(commit()).rejects.toThrow('was rolled back');
    await rollback();
    await begin();
    await insert(sql, 'next');
    await commit();
    expect(await database.notes()).toEqual(['next']);
  });

  it("refuses the commit after the callback has rolled back the caller's transaction", async () => {
    const { sql, begin, commit } = await connect();
    await begin();
    const finish = await startWrite(sql);
    await finish((same) => same.query('ROLLBACK')).catch(String);
    await expect(commit()).rejects.toThrow('was rolled back');
  });

  it("does not let the callback commit the caller's transaction", async () => {
    const { sql, begin, rollback } = await connect();
    await begin();
    await insert(sql, 'before');
    const finish = await startWrite(sql);
    await expect(finish((same) => same.query('COMMIT'))).rejects.toThrow('cannot commit');
    await rollback();
    expect(await database.notes()).toEqual([]);
  });

  it('finds a commit in a text of several statements', async () => {
    const { sql, begin } = await connect();
    await begin();
    const finish = await startWrite(sql);
    const connection: SqlRunner = sql;
    await connection.query(`SELECT '; COMMIT', $$; END$$`);
    await expect(connection.query(`SELECT '--'; COMMIT`)).rejects.toThrow('Await the write');
    await finish(second).catch(String);
    expect(await database.notes()).toEqual([]);
  });

  it('refuses what a branch of a failed callback sends later', async () => {
    const { sql } = await connect();
    const failed = Promise.withResolvers<void>();
    let late: Promise<unknown> | undefined;
    const failing = fencedWrite(sql, fence(1), (same) =>
      Promise.all([(late = failed.promise.then(() => second(same))), planned()]),
    );
    await expect(failing).rejects.toThrow('planned');
    failed.resolve();
    await expect(late).rejects.toThrow('the fenced transaction has ended');
    expect(await database.notes()).toEqual([]);
  });

  it('commits a write that has ended, with the statements beside it', async () => {
    const { sql, begin, commit } = await connect();
    await begin();
    const finish = await startWrite(sql);
    await insert(sql, 'beside');
    await finish(second);
    await commit();
    expect(await database.notes()).toEqual(['beside', 'first', 'second']);
  });
});

it("takes the statements in the callbacks of pg for the write's own, and leaves the client as it was", async () => {
  const client = await database.client();
  await client.query('BEGIN');
  await insert(client, 'before');
  const failing = fencedWrite(client, fence(1), (same) =>
    new Promise((resolve) => same.query('SELECT 1', () => resolve(second(same)))).then(planned),
  );
  await expect(failing).rejects.toThrow('planned');
  await client.query('COMMIT');
  expect([await database.notes(), Reflect.get(client, 'query')]).toEqual([
    ['before'],
    Reflect.get(Client.prototype, 'query'),
  ]);
});

it('refuses a commit that has a callback', async () => {
  const client = await database.client();
  await client.query('BEGIN');
  const finish = await startWrite(client);
  const error = await new Promise((resolve) => client.query({ text: '/* done */ END' }, resolve));
  await insert(client, 'next');
  expect([String(error), await database.notes()]).toEqual([expect.stringContaining('Await the write'), ['next']]);
  await expect(finish(second)).rejects.toThrow('its caller has rolled back');
});

it("lets a callback of pg commit a write's own transaction while another write is queued", async () => {
  const client = await database.client();
  let queued: Promise<unknown> | undefined;
  await fencedWrite(client, fence(1), async (same) => {
    await insert(same, 'first');
    const committed = new Promise((resolve) => same.query('SELECT 1', () => resolve(same.query('COMMIT'))));
    queued = outside(() => fencedWrite(client, fence(1), second));
    await committed;
  });
  await queued;
  expect(await database.notes()).toEqual(['first', 'second']);
});

it('leaves a runner usable after a stopped write has tried to begin a transaction', async () => {
  const { sql, begin, rollback } = await ownRunner();
  await begin();
  const finish = await startWrite(sql);
  await rollback();
  await expect(finish(() => sql.manager.transaction(second))).rejects.toThrow('its caller has rolled back');
  await fencedWrite(sql, fence(1), (same) => insert(same, 'next'));
  expect(await database.notes()).toEqual(['next']);
});

it('joins a transaction whose BEGIN has no response yet', async () => {
  const client = await database.client();
  await Promise.all([client.query('BEGIN'), fencedWrite(client, fence(1), second)]);
  await client.query('ROLLBACK');
  expect(await database.notes()).toEqual([]);
});

it('refuses the commit after the rollback of a write has timed out', async () => {
  const client = await database.client();
  await client.query('BEGIN');
  const blocker = await database.client();
  await blocker.query('SELECT pg_advisory_lock(1)');
  const { connectionParameters } = Object(client);
  const finish = await startWrite(client);
  connectionParameters.query_timeout = 50;
  await expect(finish((same) => same.query('SELECT pg_advisory_xact_lock(1)'))).rejects.toThrow('timeout');
  connectionParameters.query_timeout = false;
  await blocker.query('SELECT pg_advisory_unlock(1)');
  await expect(client.query('COMMIT')).rejects.toThrow('has failed');
  expect(await database.notes()).toEqual([]);
});

it.each([true, false])('lends a repository for one call, if it was used before: %s', async (wasUsed) => {
  const { sql } = await ownRunner();
  if (wasUsed) await sql.manager.getRepository(NOTE).find();
  const lent = await fencedWrite(sql, fence(1), async ({ manager }) => {
    await manager.save(NOTE, { text: 'first' });
    return manager.getRepository(NOTE);
  });
  await expect(lent.save({ text: 'late' })).rejects.toThrow('the fenced transaction has ended');
  await expect(lent.createQueryBuilder().delete().execute()).rejects.toThrow('the fenced transaction has ended');
  await fencedWrite(sql, fence(1), ({ manager }) => manager.save(NOTE, { text: 'second' }));
  await sql.manager.save(NOTE, { text: 'third' });
  expect(await database.notes()).toEqual(['first', 'second', 'third']);
});

it("keeps a repository usable in the caller's transaction, as a lazy relation needs", async () => {
  const found = await (
    await database.dataSource()
  ).transaction(async (manager) => {
    const notes = await fencedWrite(manager, fence(1), (same) => second(same).then(() => same.getRepository(NOTE)));
    return notes.find();
  });
  expect(found).toEqual([{ text: 'second' }]);
});

it("fails the outer write if a nested one's rollback has undone its statement", async () => {
  const outer = fencedWrite(database.pool(), fence(1), async (sql) => {
    const finish = await startWrite(sql);
    await insert(sql, 'beside');
    await finish(planned).catch(String);
  });
  await expect(outer).rejects.toThrow('has undone other statements');
  expect(await database.notes()).toEqual([]);
});
