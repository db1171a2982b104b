// @module-tag postgres
// A fenced write that has begun a transaction on a connection which others use too.
import { AsyncLocalStorage } from 'node:async_hooks';
import { Query } from 'pg';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { fencedWrite, type SqlRunner } from '@latchkey/sdk';
import { planned } from '../../../apps/sdk/src/test-support/fake-postgres.js';
import { fence, FenceDatabase, insert, NOTE, startWrite } from './fence-database.js';

let database: FenceDatabase;
beforeAll(async () => {
  database = await FenceDatabase.create();
});
beforeEach(() => database.clear());

const outside = AsyncLocalStorage.snapshot();
const second = (sql: SqlRunner) => insert(sql, 'second');
/** As before pg 8.21. */
const olderClient = async () => Object.assign(await database.client(), { getTransactionStatus: undefined });

async function runner() {
  const sql = (await database.dataSource()).createQueryRunner();
  onTestFinished(() => sql.release());
  return sql;
}

const CLIENTS = { 'a pg client': () => database.client(), 'an older pg client': olderClient };
const CONNECTIONS = { ...CLIENTS, 'a query runner': runner };
const POOLS = { 'a pg pool': async () => database.pool(), 'a DataSource': () => database.dataSource() };

describe.each(Object.entries(CLIENTS))('on %s', (_, connect) => {
  it("keeps another request's statements out of the write's transaction", async () => {
    const client = await connect();
    const finish = await startWrite(client);
    const others = Promise.all([client.query('TABLE notes'), insert(client, 'other')]);
    await expect(finish(planned)).rejects.toThrow('planned');
    expect([(await others)[0].rows, await database.notes()]).toEqual([[], ['other']]);
  });

  it('sends statements and writes in the order of their calls', async () => {
    const client = await connect();
    const finish = await startWrite(client);
    const calls = [
      fencedWrite(client, fence(1), second),
      ...['BEGIN', 'DELETE FROM notes', 'ROLLBACK', `DELETE FROM notes WHERE text = 'first'`].map((text) =>
        client.query(text),
      ),
      fencedWrite(client, fence(1), (same) => same.query(`UPDATE notes SET text = text || '!'`)),
    ];
    await Promise.all([finish(String), ...calls]);
    expect(await database.notes()).toEqual(['second!']);
  });

  it('does not join a transaction whose BEGIN had to wait', async () => {
    const client = await connect();
    const finish = await startWrite(client);
    const other = client.query('BEGIN').then(() => client.query('SELECT 1; ROLLBACK'));
    const joining = expect(fencedWrite(client, fence(1), second)).rejects.toThrow('another user');
    await Promise.all([finish(String), other, joining]);
    expect(await database.notes()).toEqual(['first']);
  });

  it('does not take a transaction for its own that begins while it asks', async () => {
    for (let delay = 0; delay < 30; delay += 1) {
      const client = await connect();
      const writing = fencedWrite(client, fence(1), (same) => same.query('SELECT 1'));
      for (let count = 0; count < delay; count += 1) await Promise.resolve();
      await Promise.all([client.query('BEGIN'), writing.catch(String)]);
      await insert(client, 'undone');
      await client.query('ROLLBACK');
      await client.end();
    }
    expect(await database.notes()).toEqual([]);
  });
});

it('loses nothing of the next user of a client that was released during the write', async () => {
  const pool = database.pool({ max: 1 });
  const client = await pool.connect();
  const finish = await startWrite(client);
  const acquired = new Promise((resolve) => pool.once('acquire', resolve));
  client.release();
  const next = insert(pool, 'next');
  await acquired;
  await expect(finish(planned)).rejects.toThrow('planned');
  await next;
  expect(await database.notes()).toEqual(['next']);
});

it('does not join a transaction that begins after the call', async () => {
  const client = await database.client();
  await Promise.all([fencedWrite(client, fence(1), second), client.query('BEGIN')]);
  await client.query('ROLLBACK');
  expect(await database.notes()).toEqual(['second']);
});

it.each(['a pg client', 'a DataSource'])(
  'leaves no transaction on %s after its rollback has timed out',
  async (kind) => {
    const sql: SqlRunner = await (kind === 'a pg client' ? database.client() : database.dataSource(1));
    const blocker = await database.client();
    await blocker.query('SELECT pg_advisory_lock(1)');
    let settings = { query_timeout: 0 };
    const finish = await startWrite(sql);
    const failing = finish(async (same) => {
      settings = Object((await Object(same).queryRunner?.connect()) ?? same).connectionParameters;
      settings.query_timeout = 50;
      await same.query('SELECT pg_advisory_xact_lock(1)');
    });
    await expect(failing).rejects.toThrow('timeout');
    settings.query_timeout = 0;
    await blocker.query('SELECT pg_advisory_unlock(1)');
    await insert(sql, 'next');
    await fencedWrite(sql, fence(1), second);
    expect(await database.notes()).toEqual(['next', 'second']);
  },
);

it("refuses another request's cursor, which cannot wait", async () => {
  const client = await database.client();
  const finish = await startWrite(client);
  const opening = Promise.try(() => client.query(new Query('TABLE notes')));
  await Promise.all([expect(opening).rejects.toThrow('Pass a pool'), finish(second)]);
  expect(await database.notes()).toEqual(['first', 'second']);
});

it("refuses another request's statement on a query runner, and commits the write", async () => {
  const sql = await runner();
  const finish = await startWrite(sql);
  await expect(sql.manager.save(NOTE, { text: 'other' })).rejects.toThrow('Pass a pool');
  await finish(second);
  await insert(sql, 'third');
  expect(await database.notes()).toEqual(['first', 'second', 'third']);
});

it('commits a write on a query runner that refuses a statement while it begins', async () => {
  const sql = await runner();
  await sql.connect();
  const request = (text: string) =>
    fencedWrite(sql, fence(1), (same) => insert(same, text)).then(() => sql.query('SELECT 1').catch(String));
  await Promise.all(['a', 'b', 'c'].map(request));
  expect(await database.notes()).toEqual(['a', 'b', 'c']);
});

it('reports a write as stored whose callback has committed through TypeORM', async () => {
  await fencedWrite(await runner(), fence(1), (same) => second(same).then(() => same.commitTransaction()));
  expect(await database.notes()).toEqual(['second']);
});

it('leaves a query runner usable after a late branch has tried to begin a transaction', async () => {
  const sql = await runner();
  const late = await fencedWrite(sql, fence(1), async ({ manager }) => manager);
  await expect(late.transaction(second)).rejects.toThrow('has ended');
  await fencedWrite(sql, fence(1), (same) => insert(same, 'next'));
  expect(await database.notes()).toEqual(['next']);
});

describe.each(Object.entries(CONNECTIONS))('the callback on %s', (_, connect) => {
  it('can use its parameter in a listener, which has another async context', async () => {
    const sql: SqlRunner = await connect();
    await fencedWrite(sql, fence(1), (same) => outside(() => second(same)));
    expect(await database.notes()).toEqual(['second']);
  });

  it('cannot write through a closure after its own commit', async () => {
    const sql: SqlRunner = await connect();
    const finish = await startWrite(sql);
    await expect(finish(() => sql.query('COMMIT').then(() => second(sql)))).rejects.toThrow('has ended');
    await insert(sql, 'next');
    expect(await database.notes()).toEqual(['first', 'next']);
  });
});

describe.each(Object.entries({ ...CONNECTIONS, ...POOLS }))(
  'a callback that ends its transaction on %s',
  (_, connect) => {
    it.each([
      ['COMMIT', ['first']],
      ['SELECT 1; COMMIT AND CHAIN', ['first']],
      ['ROLLBACK', []],
      ['ROLLBACK AND CHAIN', []],
      [`COMMIT; INSERT INTO notes VALUES ('unfenced')`, []],
    ])('sends nothing after %s', async (end, notes) => {
      const finish = await startWrite(await connect());
      const writing = finish((same) => Promise.all([same.query(end), second(same), same.query('COMMIT')]));
      await expect(writing).rejects.toThrow('has ended');
      expect(await database.notes()).toEqual(notes);
    });
  },
);
