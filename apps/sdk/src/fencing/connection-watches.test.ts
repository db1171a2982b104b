import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { FakeClient, FakePool, FakePostgres, FENCE, planned } from '../test-support/fake-postgres.js';
import { FakeDataSource, type FakeQueryRunner } from '../test-support/fake-typeorm.js';
import { startWrite } from '../test-support/paused-write.js';
import { fencedWrite } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';

let database: FakePostgres;
let client: FakeClient;
let runner: FakeQueryRunner;
beforeEach(() => {
  database = new FakePostgres();
  [client, runner] = [new FakeClient(database), new FakeDataSource(new FakePool(database)).createQueryRunner()];
});

const outside = AsyncLocalStorage.snapshot();
const write = (sql: SqlRunner) => sql.query('WRITE');

describe("beside a write's own transaction on a pg client", () => {
  it('statements are sent in the order of their calls', async () => {
    const finish = await startWrite(client);
    const calls = [
      fencedWrite(client, FENCE, write),
      ...['BEGIN', 'A', 'ROLLBACK'].map((text) => client.query(text)),
      fencedWrite(client, FENCE, write),
      client.query('B'),
    ];
    await Promise.all([finish(String), ...calls]);
    expect(database.commands.replaceAll('BEGIN, FENCE, WRITE, COMMIT', 'write')).toBe(
      'write, write, BEGIN, A, ROLLBACK, write, B',
    );
    expect(Object.hasOwn(client, 'query')).toBe(false);
  });

  it('a BEGIN that follows the call waits', async () => {
    await Promise.all([fencedWrite(client, FENCE, write), client.query('BEGIN')]);
    expect(database.commands).toBe('BEGIN, FENCE, WRITE, COMMIT, BEGIN');
  });

  it.each(['A; COMMIT', ';'])('the text %s waits', async (text) => {
    const finish = await startWrite(client);
    await Promise.all([client.query(text), finish(String)]);
    expect(database.commands).toBe(`BEGIN, FENCE, WRITE, COMMIT, ${text}`);
  });

  it('a rollback stops the write, and later statements do not wait for it', async () => {
    const finish = await startWrite(client);
    await client.query('ROLLBACK');
    await client.query('A');
    await expect(finish(String)).rejects.toThrow('its caller has rolled back');
  });

  it('a cursor is refused', async () => {
    const finish = await startWrite(client);
    expect(() => client.query(Object({ submit: String }))).toThrow('Pass a pool');
    await finish(String);
  });

  it('a commit that has waited is refused after a failed rollback', async () => {
    const finish = await startWrite(client);
    const waiting = Promise.allSettled(['A', 'COMMIT'].map((text) => client.query(text)));
    database.script['ROLLBACK'] = planned;
    await expect(finish(planned)).rejects.toThrow('planned');
    expect(await waiting).toMatchObject([{ status: 'fulfilled' }, { status: 'rejected' }]);
  });

  it('a BEGIN that came during the question makes the write fail', async () => {
    const writing = fencedWrite(Object.assign(client, { readyForQuery: false }), FENCE, write);
    const answer = Promise.withResolvers<object>();
    database.script['status?'] = () => answer.promise;
    await nextTurn();
    await client.query('BEGIN');
    database.script['status?'] = undefined;
    answer.resolve({ rows: [{ status: 'I' }] });
    await expect(writing).rejects.toThrow('another user');
    expect(database.commands).toBe('BEGIN');
  });
});

describe("beside a write's own transaction on a runner", () => {
  it('a statement is refused, and the write goes on', async () => {
    const finish = await startWrite(runner);
    await expect(runner.query('A')).rejects.toThrow('Pass a pool');
    await finish(String);
    await runner.query('B');
    expect(database.commands).toBe('BEGIN, FENCE, WRITE, COMMIT, B');
  });

  it("the caller's next transaction is not taken for one of a stopped write", async () => {
    const finish = await startWrite(runner);
    await runner.rollbackTransaction();
    await runner.startTransaction();
    await runner.query('A');
    await expect(finish(String)).rejects.toThrow('its caller has rolled back');
  });
});

describe.each(Object.entries({ client: () => client, runner: () => runner }))('on a %s', (_, connection) => {
  it("the callback's parameter works in another context", async () => {
    await fencedWrite<unknown>(connection(), FENCE, (sql) => outside(() => write(sql)));
    expect(database.commands).toBe('BEGIN, FENCE, WRITE, COMMIT');
  });

  it("a nested write's statements stay its own on the outer one's parameter", async () => {
    await fencedWrite<unknown>(connection(), FENCE, (sql) =>
      fencedWrite(sql, FENCE, (_inner) => write(sql).then(planned)).catch(String),
    );
    expect(database.states).toEqual(['committed']);
  });

  it('the callback sends nothing after its commit', async () => {
    const sql: SqlRunner = connection();
    const writing = fencedWrite(sql, FENCE, (_same) => sql.query('COMMIT').then(() => write(sql)));
    await expect(writing).rejects.toThrow('has ended');
    expect(database.log).not.toContain('WRITE');
  });

  it.each(['caller', 'callback'])('a transaction that its %s has lost cannot commit', async (who) => {
    const sql: SqlRunner = connection();
    await (sql === runner ? runner.startTransaction() : sql.query('BEGIN'));
    const finish = await startWrite(sql);
    if (who === 'caller') await sql.query('COMMIT').catch(String);
    await finish(() => sql.query('ROLLBACK')).catch(String);
    await sql.query('A');
    await expect(sql.query('COMMIT')).rejects.toThrow('it was rolled back');
    await sql.query('BEGIN');
    await sql.query('COMMIT');
  });
});
