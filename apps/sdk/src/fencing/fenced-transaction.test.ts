import { beforeEach, describe, expect, it } from 'vitest';
import { FakeClient, FakePool, FakePostgres, FENCE, planned, selected } from '../test-support/fake-postgres.js';
import { fencedWrite, guardFence, StaleFencingTokenError } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';

let database: FakePostgres;
let pool: FakePool;
let client: FakeClient;
beforeEach(() => {
  database = new FakePostgres();
  [pool, client] = [new FakePool(database), new FakeClient(database)];
});

const write = (sql: SqlRunner) => sql.query('WRITE');

describe("a pool's connection", () => {
  it.each([
    [['BEGIN'], true],
    [['FENCE'], false],
    [['WRITE'], false],
    [['state?'], false],
    [['COMMIT'], false],
    [['WRITE', 'ROLLBACK'], true],
  ])('is released after a failure of %j, as broken: %s', async (statements, isBroken) => {
    for (const name of statements) database.script[name] = () => Promise.reject(new Error(name));
    await expect(fencedWrite(pool, FENCE, write)).rejects.toThrow(statements[0]);
    expect(pool.releases).toEqual([isBroken]);
    expect(database.states).not.toContain('committed');
  });

  it('stays in its transaction for a nested call that was not awaited', async () => {
    await fencedWrite(pool as SqlRunner, FENCE, (sql) => Promise.resolve(void fencedWrite(sql, FENCE, write)));
    expect(database.commands).toMatch(/WRITE, RELEASE SAVEPOINT \w+, COMMIT$/);
  });

  it('takes no statement after the callback', async () => {
    const lent = await fencedWrite(pool as SqlRunner, FENCE, (sql) => Promise.resolve(sql));
    await pool.clients[0]?.query('BEGIN');
    await expect(write(lent)).rejects.toThrow('has ended');
  });
});

describe('a callback that ends the transaction', () => {
  it('fails after its rollback', async () => {
    await expect(fencedWrite(client, FENCE, (sql) => sql.query('ROLLBACK'))).rejects.toThrow('was rolled back');
  });

  it('gets a second check after its commit', async () => {
    await fencedWrite(client, FENCE, (sql) => sql.query('COMMIT'));
    expect(database.commands).toBe('BEGIN, FENCE, COMMIT, FENCE, COMMIT');
  });

  it('fails if it was overtaken since, even if the caller has a new token by then', async () => {
    const reused = { ...FENCE };
    const writing = fencedWrite(client, reused, async (sql) => {
      await sql.query('COMMIT');
      database.overtake();
      reused.token += 2;
    });
    await expect(writing).rejects.toThrow(StaleFencingTokenError);
  });

  it('fails if it was overtaken after a rollback to a savepoint from before the fence', async () => {
    for (const text of ['BEGIN', 'SAVEPOINT earlier']) await client.query(text);
    const writing = fencedWrite(client, FENCE, async (sql) => {
      await sql.query('ROLLBACK TO SAVEPOINT earlier');
      database.overtake();
    });
    await expect(writing).rejects.toThrow(StaleFencingTokenError);
  });
});

describe('a fenced write', () => {
  it.each([planned, 'UPDATE orders'])('refuses %o as its callback, which has no parameter', async (callback) => {
    await expect(fencedWrite(pool, FENCE, Object(callback))).rejects.toMatchObject({ details: { field: 'write' } });
    expect(database.log).toEqual([]);
  });

  it('refuses options, which it would ignore', async () => {
    const options = { isolationLevel: 'SERIALIZABLE' };
    await expect(Reflect.apply(fencedWrite, null, [pool, FENCE, write, options])).rejects.toThrow('takes no options');
  });

  it('fails if the callback returns a generator, which would write after the commit', async () => {
    const lazy = function* (sql: SqlRunner) {
      yield write(sql);
    };
    await expect(fencedWrite(client, FENCE, (sql) => Promise.resolve(lazy(sql)))).rejects.toThrow('generator');
    expect(database.states).toEqual(['aborted']);
  });

  it('fails if the callback has swallowed the error of a statement', async () => {
    const writing = fencedWrite(client, FENCE, (sql) => sql.query('FAIL').catch(() => undefined));
    // `rejects.toThrow` would also pass for a rejection with undefined.
    await expect(writing).rejects.toMatchObject({ message: expect.stringContaining('nothing was written') });
    expect(database.commands).toBe('BEGIN, FENCE, FAIL, ROLLBACK');
  });

  it('fails if its transaction is open on another connection', async () => {
    database.script['state?'] = () => selected('in progress');
    await expect(fencedWrite(client, FENCE, write)).rejects.toThrow('several connections');
  });

  it('removes its mark, which a later call in the transaction would take for its own', async () => {
    await fencedWrite(client, FENCE, async (sql) => {
      await fencedWrite(sql, FENCE, write);
      await sql.query('SAVEPOINT earlier');
      database.log.length = 0;
      await fencedWrite(sql, FENCE, (same) => same.query('ROLLBACK TO SAVEPOINT earlier')).catch(() => undefined);
      expect(database.log.filter((name) => name === 'FENCE')).toHaveLength(2);
      await planned();
    }).catch((error: Error) => expect(error.message).toBe('planned'));
  });

  it("keeps its mark apart from a nested call's", async () => {
    await client.query('BEGIN');
    await fencedWrite(client, FENCE, (sql) => fencedWrite(sql, FENCE, write));
    expect(database.log.filter((name) => name === 'FENCE')).toHaveLength(2);
  });

  it.each([
    [write, ['WRITE', 'SELECT 1', 'FENCE', 'COMMIT']],
    [(sql: SqlRunner) => write(sql).then(planned), ['WRITE', 'ROLLBACK']],
  ])('without the id of its transaction commits only after a second check (%#)', async (callback, statements) => {
    database.script['id?'] = planned;
    await fencedWrite(client, FENCE, callback).catch(() => undefined);
    expect(database.log).toEqual(['BEGIN', 'FENCE', 'id?', ...statements]);
  });

  it('asks a stand-in nothing', async () => {
    database.script['FENCE'] = () => ({ rows: [{ token: FENCE.token }] });
    await fencedWrite(client, FENCE, write);
    expect(database.log).toEqual(['BEGIN', 'FENCE', 'WRITE', 'COMMIT']);
    await fencedWrite(client, FENCE, (sql) => fencedWrite(sql, FENCE, write));
    expect(database.log).not.toContain('MARK');
  });
});

describe('guardFence', () => {
  it('is refused outside a transaction, but not in one', async () => {
    const refusal = { message: expect.stringContaining('outside a transaction'), details: { field: 'sql' } };
    for (const sql of [pool, client]) await expect(guardFence(sql, FENCE)).rejects.toMatchObject(refusal);
    await client.query('BEGIN');
    await guardFence(client, FENCE);
  });

  it('uses the connection on which an enclosing call has locked the row', async () => {
    await fencedWrite(pool, FENCE, (_sql) => guardFence(pool, FENCE));
    expect(database.states).toEqual(['committed']);
  });

  it('takes a text or a number as the resource, and refuses undefined', async () => {
    await client.query('BEGIN');
    for (const resource of ['a', 42, 42n]) await guardFence(client, Object({ resource, token: 1 }));
    await expect(guardFence(client, Object({ token: 1 }))).rejects.toThrow('resource must be a string');
  });
});
