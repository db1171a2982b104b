// @module-tag postgres
import { Client, Query, type PoolClient } from 'pg';
import type { EntityManager } from 'typeorm';
import { afterEach, beforeAll, beforeEach, describe, expect, expectTypeOf, it, vi } from 'vitest';
import { fencedWrite, guardFence, type SqlRunner } from '@latchkey/sdk';
import { warnOnce } from '../../../apps/sdk/src/options/option-warnings.js';
import { queryOnce } from '../../support/postgres.js';
import { fence, FenceDatabase, insert, NOTE } from './fence-database.js';

vi.mock('../../../apps/sdk/src/options/option-warnings.js', { spy: true });

let database: FenceDatabase;
beforeAll(async () => void (database = await FenceDatabase.create()));
beforeEach(async () => {
  vi.mocked(warnOnce).mockReset().mockReturnValue();
  await database.clear();
});
afterEach(async () => {
  expect(await database.sessions(`state LIKE 'idle in transaction%'`)).toBe(0);
});

const warnings = (): string[] => [...new Set(vi.mocked(warnOnce).mock.calls.map(([code]) => code))];
const fail = (): Promise<never> => Promise.reject(new Error('planned'));

type Source = (size: number) => Promise<SqlRunner>;
const POOLS: Record<string, Source> = {
  'a pg pool': (max) => Promise.resolve(database.pool({ max })),
  'a DataSource': (size) => database.dataSource(size),
  'an EntityManager': async (size) => (await database.dataSource(size)).manager,
  'a Repository': async (size) => (await database.dataSource(size)).getRepository(NOTE),
};
const CONNECTIONS: Record<string, Source> = {
  'a pg client': () => database.client(),
  'a QueryRunner': async () => (await database.dataSource()).createQueryRunner(),
};

describe.each(Object.entries({ ...POOLS, ...CONNECTIONS }))('fencedWrite on %s', (_, source) => {
  it('commits or rolls back each of many concurrent calls by itself', async () => {
    const sql = await source(2);
    await fencedWrite(sql, fence(10, 'taken'), (client) => client.query('SELECT 1'));
    const calls = Array.from({ length: 9 }, (_each, n) =>
      fencedWrite(sql, fence(5, n % 3 === 2 ? 'taken' : `r${n}`), async (client) => {
        await insert(client, `${n}`);
        return n % 3 === 1 ? fail() : 'written';
      }).catch((error: Error) => error.name),
    );
    expect((await Promise.all(calls)).join(' ')).toBe('written Error StaleFencingTokenError '.repeat(3).trim());
    expect(await database.notes()).toEqual(['0', '3', '6']);
    expect(warnings()).toEqual([]);
  });

  it('rejects if the callback swallows an error, or rolls back', async () => {
    const sql = await source(1);
    const writeThen = (text: string): Promise<unknown> =>
      fencedWrite(sql, fence(1), (client) => insert(client, 'lost').then(() => client.query(text).catch(() => null)));
    await expect(writeThen('SELECT 1 / 0')).rejects.toThrow('nothing was written');
    await expect(writeThen('ROLLBACK')).rejects.toThrow('was rolled back');
    expect(await database.notes()).toEqual([]);
  });

  it('keeps what the callback has committed', async () => {
    await fencedWrite(await source(1), fence(1), (client) => insert(client, 'kept').then(() => client.query('COMMIT')));
    expect(await database.notes()).toEqual(['kept']);
  });

  it('runs checks and calls for its resource inside its own transaction', async () => {
    const sql = await source(1);
    await fencedWrite(sql, fence(1), async (client) => {
      await guardFence(sql, fence(1));
      await Promise.allSettled([
        fencedWrite(sql, fence(1), (inner) => insert(inner, 'undone').then(fail)),
        fencedWrite(client, fence(1), (inner) => insert(inner, 'inner')),
      ]);
      expect(await database.notes()).toEqual([]);
    });
    expect(await database.notes()).toEqual(['inner']);
  });

  it('refuses a callback that declares no parameter, before any statement', async () => {
    // With one connection, a callback that is not refused would hang until the time limit.
    const sql = await source(2);
    const write = (note: string, db: SqlRunner = sql): Promise<unknown> => insert(db, note);
    const forms = [() => write('a'), (db = sql) => write('b', db), (...args: SqlRunner[]) => write('c', ...args)];
    for (const form of [...forms, write.bind(null, 'd')])
      await expect(fencedWrite(sql, fence(1), form)).rejects.toThrow('(client) => client.query');
    expect([await database.notes(), await queryOnce(database.url, 'TABLE latchkey_fence')]).toEqual([[], []]);
  });
});

describe.each(Object.entries(POOLS))('the connection that fencedWrite lends from %s', (_, source) => {
  it.each([fail, () => Promise.resolve()])('refuses statements after the callback (%#)', async (end) => {
    let late: (() => Promise<unknown>)[] = [];
    await fencedWrite(await source(1), fence(1), (client) => {
      const query = client.query.bind(client);
      late = [() => insert(client, 'late'), () => insert({ query }, 'bound'), () => guardFence(client, fence(1))];
      late.push(() => fencedWrite(client, fence(1), (inner) => insert(inner, 'nested')));
      return end();
    }).catch(() => null);
    expect(late).toHaveLength(4);
    for (const write of late) await expect(write()).rejects.toThrow('has ended');
    expect(await database.notes()).toEqual([]);
  });

  it('is not released by the callback', async () => {
    const pool = await source(1);
    let other: Promise<unknown> | undefined;
    const write = fencedWrite(pool, fence(1), async (client) => {
      await Object(client).release();
      other = insert(pool, 'other');
      return insert(client, 'undone').then(fail);
    });
    await expect(write).rejects.toThrow('planned');
    await other;
    expect(await database.notes()).toEqual(['other']);
  });

  it.each([fail, () => Promise.resolve()])('causes a warning if the callback writes elsewhere (%#)', async (end) => {
    const pool = await source(2);
    await fencedWrite(pool, fence(1), (_client) => end()).catch(() => null);
    expect(warnings()).toEqual([]);
    await fencedWrite(pool, fence(1), (_client) => insert(pool, 'outside').then(end)).catch(() => null);
    expect(warnings()).toEqual(['LATCHKEY_FENCE_UNUSED_CONNECTION']);
  });
});

it('warns of a resource that is neither text nor a number', async () => {
  const pool = database.pool();
  const check = (resource: unknown): Promise<void> => {
    const each = { resource: resource as string, token: 1 };
    return fencedWrite(pool, each, (client) => guardFence(client, each));
  };
  for (const resource of ['a', 42, 42n]) await check(resource);
  expect(warnings()).toEqual([]);
  await expect(check(Promise.resolve('a'))).rejects.toThrow('resource must be a string, but is a Promise');
});

it.each(Object.entries(POOLS))('survives the loss of its connection from %s', async (_, source) => {
  const pool = await source(1);
  const lost = fencedWrite(pool, fence(1), async (client) => {
    await insert(client, 'lost');
    const sessions = `pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'`;
    await queryOnce(database.url, `SELECT pg_terminate_backend(pid) FROM ${sessions}`);
    await expect.poll(() => database.sessions(`state = 'idle in transaction'`)).toBe(0);
  });
  await expect(lost).rejects.toThrow(/connection|released/i);
  await fencedWrite(pool, fence(1), (client) => insert(client, 'next'));
  expect(await database.notes()).toEqual(['next']);
});

describe('fencedWrite with TypeORM', () => {
  it('passes a manager whose save stays in the transaction', async () => {
    const write = fencedWrite(await database.dataSource(), fence(1), (manager) => {
      expectTypeOf(manager).toEqualTypeOf<EntityManager>();
      return manager.save(NOTE, { text: 'undone' }).then(fail);
    });
    await expect(write).rejects.toThrow('planned');
    expect(await database.notes()).toEqual([]);
  });

  it("refuses a repository's write while the rollback is under way", async () => {
    let late: Promise<unknown> | undefined;
    const dataSource = await database.dataSource();
    const write = fencedWrite(dataSource, fence(1), (manager) => {
      const notes = manager.getRepository(NOTE);
      dataSource.subscribers.push({
        afterTransactionRollback: () => (late = notes.insert({ text: 'late' }).catch(String)),
      });
      return fail();
    });
    await expect(write).rejects.toThrow('planned');
    expect(await late).toContain('has ended');
  });

  it("neither commits nor rolls back its caller's transaction", async () => {
    const dataSource = await database.dataSource(1);
    await dataSource.transaction(async (manager) => {
      await insert(manager, 'before');
      await fencedWrite(manager, fence(10), (inner) => insert(inner, 'fenced'));
      await expect(fencedWrite(manager, fence(5), (inner) => insert(inner, 'stale'))).rejects.toThrow('older');
      expect(await database.notes()).toEqual([]);
    });
    expect(await database.notes()).toEqual(['before', 'fenced']);
  });
});

describe('fencedWrite with pg', () => {
  it.each(['ROLLBACK', 'COMMIT'])('refuses a write after a %s in the callback', async (end) => {
    const write = fencedWrite(database.pool({ max: 1 }), fence(1), async (client) => {
      await client.query(end);
      await insert(client, 'unfenced');
    });
    await expect(write).rejects.toThrow('has ended');
    expect(await database.notes()).toEqual([]);
  });

  it('passes a client of the pool, and releases it when COMMIT fails', async () => {
    const pool = database.pool({ max: 1 });
    const write = fencedWrite(pool, fence(1), (client) => {
      expectTypeOf(client).toEqualTypeOf<PoolClient>();
      return client.query('CREATE TABLE twice (n int UNIQUE INITIALLY DEFERRED); INSERT INTO twice VALUES (1), (1)');
    });
    await expect(write).rejects.toThrow('duplicate key');
    expect(pool.idleCount).toBe(1);
  });

  it('refuses a late statement in every form, and leaves no wrapper on the pooled client', async () => {
    const pool = database.pool({ max: 1 });
    const late = await fencedWrite(pool, fence(1), (client) => {
      expect(client).toBeInstanceOf(Client);
      client.query = client.query.bind(client);
      return Promise.resolve(client);
    });
    expect(String(await new Promise((done) => late.query('SELECT 1', done)))).toContain('has ended');
    expect(String(await new Promise((done) => late.query('SELECT 1', [], done)))).toContain('has ended');
    expect(() => late.query(new Query('SELECT 1'))).toThrow('has ended');
    await insert(pool, 'next');
  });

  it('works for a role that may not ask for the id of its transaction', async () => {
    // The SDK remembers that it may.
    vi.resetModules();
    const sdk = await import('../../../apps/sdk/src/fencing/fence-guard.js');
    const client = await database.client();
    await client.query(`BEGIN; REVOKE EXECUTE ON FUNCTION txid_current_if_assigned FROM PUBLIC;
      GRANT ALL ON notes, latchkey_fence TO pg_monitor; SET LOCAL ROLE pg_monitor`);
    await sdk.guardFence(client, fence(1));
    expect(await insert(client, 'written')).toMatchObject({ rowCount: 1 });
    await client.query('ROLLBACK');
  });

  it.each([
    ['COMMIT', ['before', 'fenced']],
    ['ROLLBACK', []],
  ])('leaves the transaction of its caller to a %s', async (end, notes) => {
    const client = await database.client();
    await client.query('BEGIN ISOLATION LEVEL SERIALIZABLE');
    await insert(client, 'before');
    await fencedWrite(client, fence(1), (same) => insert(same, 'fenced'));
    await expect(fencedWrite(client, fence(1), (same) => insert(same, 'undone').then(fail))).rejects.toThrow('planned');
    await client.query(end);
    expect(await database.notes()).toEqual(notes);
  });
});

it.each([1, 10])('refuses an object of the application around a pool of %i, and begins nothing there', async (max) => {
  const pool = database.pool({ max });
  const sent: string[] = [];
  const wrapped: SqlRunner = { query: (text, values) => (sent.push(text), pool.query(text, values)) };
  await expect(fencedWrite(wrapped, fence(1), (sql) => insert(sql, 'unfenced'))).rejects.toThrow('Pass the pg pool');
  expect(sent).toEqual([expect.stringMatching(/^SELECT/)]);
});
