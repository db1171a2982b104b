import { AsyncLocalStorage } from 'node:async_hooks';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { detached } from '../locks/call-chain.js';
import { FakeClient, FakePool, FakePostgres, FENCE, planned } from '../test-support/fake-postgres.js';
import { FakeDataSource, type FakeQueryRunner } from '../test-support/fake-typeorm.js';
import { startWrite } from '../test-support/paused-write.js';
import { connectionSource } from './connections.js';
import { fencedWrite } from './fence-guard.js';
import type { SqlRunner } from './sql-runner.js';
import { TRANSACTION_READERS } from './starters-transactions.js';

let database: FakePostgres;
let runner: FakeQueryRunner;
beforeEach(async () => {
  runner = new FakeDataSource(new FakePool((database = new FakePostgres()))).createQueryRunner();
  await runner.startTransaction();
});

const write = (sql: SqlRunner) => sql.query('WRITE');

it('refuses the commit only while a write runs, and rolls back then', async () => {
  await fencedWrite(runner, FENCE, write);
  await runner.commitTransaction();
  await runner.startTransaction();
  const finish = await startWrite(runner);
  await expect(runner.commitTransaction()).rejects.toThrow('cannot commit while a fenced write runs');
  await expect(finish(() => write(runner))).rejects.toThrow('its caller has rolled back');
  expect([database.states, runner.isTransactionActive]).toEqual([['committed', 'aborted'], true]);
  expect(runner.dataSource.subscribers).toHaveLength(1);
});

it('lets a stopped write begin no transaction', async () => {
  const finish = await startWrite(runner);
  await runner.rollbackTransaction();
  runner.isTransactionActive = true;
  await expect(finish(() => runner.query('START TRANSACTION'))).rejects.toThrow('its caller has rolled back');
  expect(runner.isTransactionActive).toBe(false);
});

it('refuses the commit of a transaction that has lost a statement, but not that of the next', async () => {
  const finish = await startWrite(runner);
  await write(runner);
  await expect(finish(planned)).rejects.toThrow('planned');
  await fencedWrite(runner, FENCE, write);
  await expect(runner.commitTransaction()).rejects.toThrow('has undone other statements');
  await runner.rollbackTransaction();
  await runner.startTransaction();
  await expect(runner.commitTransaction()).resolves.toBeUndefined();
  expect(runner.dataSource.subscribers).toHaveLength(1);
});

it("counts the statements of a nested write as the outer one's", async () => {
  const failing = fencedWrite(runner, FENCE, (sql) => fencedWrite(sql, FENCE, write).then(planned));
  await expect(failing).rejects.toThrow('planned');
  await runner.commitTransaction();
  expect(database.states).toEqual(['committed']);
});

it('allows the commit after a savepoint was refused', async () => {
  const [sent, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  database.script['SAVEPOINT latchkey_fence'] = () => (sent.resolve(), answer.promise.then(planned));
  const writing = fencedWrite(runner, FENCE, write);
  await Promise.race([sent.promise, writing]);
  const beside = write(runner);
  answer.resolve();
  await expect(writing).rejects.toThrow('planned');
  await beside;
  await expect(runner.commitTransaction()).resolves.toBeUndefined();
});

it("refuses a callback's commit of its caller's transaction", async () => {
  const finish = await startWrite(runner);
  await expect(finish(() => runner.commitTransaction())).rejects.toThrow('while a fenced write runs');
  expect(database.states).toEqual(['in progress']);
  await expect(runner.commitTransaction()).resolves.toBeUndefined();
});

describe('on a pg client', () => {
  let client: FakeClient;
  beforeEach(async () => {
    await (client = new FakeClient(database)).query('BEGIN');
    database.log.length = 0;
  });

  it('rolls back at a refused commit, and sends nothing more for running and queued writes', async () => {
    const finish = await startWrite(client);
    const queued = fencedWrite(client, FENCE, write);
    await expect(client.query('COMMIT')).rejects.toThrow('while a fenced write runs');
    await client.query('BEGIN');
    await client.query('COMMIT');
    await expect(finish(() => write(client))).rejects.toThrow('its caller has rolled back');
    await expect(queued).rejects.toThrow('its caller has rolled back');
    expect(database.commands).toMatch(/WRITE, ROLLBACK, BEGIN, COMMIT$/);
    expect(Object.hasOwn(client, 'query')).toBe(false);
  });

  it('takes the rollback of a stopped write for no loss in the next transaction', async () => {
    const finish = await startWrite(client);
    await write(client);
    await client.query('ROLLBACK');
    await client.query('BEGIN');
    await expect(finish(String)).rejects.toThrow('its caller has rolled back');
    await expect(client.query('COMMIT')).resolves.toEqual({ command: 'COMMIT' });
  });

  it.each(['COMMIT', 'ROLLBACK'])("rolls back at the callback's %s, and then leaves the client alone", async (text) => {
    const finish = await startWrite(client);
    await write(client);
    const outside = AsyncLocalStorage.snapshot();
    const end = () => client.query(text).finally(() => outside(() => write(client)));
    await expect(finish(end)).rejects.toThrow(/cannot commit|rolled back before/);
    await client.query('BEGIN');
    expect([database.states, Object.hasOwn(client, 'query')]).toEqual([['aborted'], false]);
  });

  it.each([true, false])('sends a rollback that has failed again if it is busy: %s', async (isBusy) => {
    await client.query('COMMIT');
    const query = vi.spyOn(client, 'query');
    const finish = await startWrite(client);
    database.script['ROLLBACK'] = planned;
    Object.assign(client, { readyForQuery: !isBusy });
    await expect(finish(planned)).rejects.toThrow('planned');
    expect(query).toHaveBeenLastCalledWith(isBusy ? { text: 'ROLLBACK', query_timeout: 2 ** 31 - 1 } : 'ROLLBACK');
  });

  it.each([
    ['a rollback', () => client.query('ROLLBACK')],
    ['a statement that it has not seen', () => FakeClient.prototype.query.call(client, 'ROLLBACK')],
  ])('forgets lost statements after %s', async (_, end) => {
    const finish = await startWrite(client);
    await write(client);
    await expect(finish(planned)).rejects.toThrow('planned');
    await end();
    await client.query('BEGIN');
    await expect(client.query('COMMIT')).resolves.toEqual({ command: 'COMMIT' });
  });

  it('remembers lost statements while their transaction is open', async () => {
    const finish = await startWrite(client);
    await write(client);
    await expect(finish(planned)).rejects.toThrow('planned');
    await write(client);
    await expect(client.query('COMMIT')).rejects.toThrow('has undone other statements');
    await client.query('BEGIN');
    expect(Object.hasOwn(client, 'query')).toBe(false);
  });

  it.each([
    [undefined, 'rejected'],
    ['3B001', 'fulfilled'],
  ])('after a rollback that failed with the code %s, the commit is %s', async (code, status) => {
    database.script['ROLLBACK TO SAVEPOINT latchkey_fence'] = () =>
      Promise.reject(Object.assign(new Error(), { code }));
    await expect(fencedWrite(client, FENCE, (_sql) => planned())).rejects.toThrow('planned');
    expect(await Promise.allSettled([client.query('COMMIT')])).toMatchObject([{ status }]);
    await client.query('BEGIN');
    expect([Object.hasOwn(client, 'query'), client.connection.listenerCount('readyForQuery')]).toEqual([false, 0]);
  });

  it('forgets a failed rollback of its own transaction when that has ended', async () => {
    await client.query('COMMIT');
    database.script['ROLLBACK'] = planned;
    await expect(fencedWrite(client, FENCE, (_sql) => planned())).rejects.toThrow('planned');
    expect(Object.hasOwn(client, 'query')).toBe(true);
    await FakeClient.prototype.query.call(client, 'ROLLBACK AND CHAIN');
    await FakeClient.prototype.query.call(client, 'COMMIT');
    expect(Object.hasOwn(client, 'query')).toBe(false);
  });

  it('guards it again for a later write, also against a task of an earlier one', async () => {
    const inTask = await fencedWrite(client, FENCE, async (_sql) => AsyncLocalStorage.snapshot());
    await client.query('COMMIT');
    const finish = await startWrite(client);
    await expect(inTask(() => client.query('COMMIT'))).rejects.toThrow('while a fenced write runs');
    await expect(finish(String)).rejects.toThrow('its caller has rolled back');
  });

  it('needs no events, which the native driver lacks', async () => {
    const native = { getTransactionStatus: () => 'T', query: client.query.bind(client) };
    await expect(fencedWrite(native, FENCE, write)).resolves.toEqual({ rows: [] });
  });

  it('asks Postgres for its status only while it is busy', async () => {
    for (const readyForQuery of [true, false])
      await fencedWrite(Object.assign(client, { readyForQuery }), FENCE, write);
    await client.query('COMMIT');
    await fencedWrite(client, FENCE, write);
    expect(database.log.filter((name) => /^(status|SAVEPOINT|BEGIN)/.test(name)).join()).toBe(
      'SAVEPOINT latchkey_fence,status?,SAVEPOINT latchkey_fence,status?,status?,BEGIN',
    );
  });

  it('lends it while its statements are fenced, and leaves its release alone', async () => {
    const given: SqlRunner[] = [];
    const keep = async (sql: SqlRunner) => void given.push(sql);
    await fencedWrite(client, FENCE, keep);
    await fencedWrite(client, FENCE, (sql) => keep(sql).then(planned)).catch(String);
    await client.query('COMMIT');
    await fencedWrite(client, FENCE, keep);
    await client.query('BEGIN');
    const outcomes = await Promise.allSettled(given.map(write));
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected']);
    expect(Object(given[0]).release).toBe(client.release);
  });

  it('passes a client whose statements are stubbed on as it is', async () => {
    await client.query('COMMIT');
    client.query = async () => ({ rows: [{ token: FENCE.token }] });
    expect(await fencedWrite(client, FENCE, (sql) => write(sql).then(() => sql === client))).toBe(true);
  });

  it("refuses a commit from another connection's write while one is queued", async () => {
    const outer = fencedWrite(new FakePool(database), FENCE, async (_sql) => {
      const queued = fencedWrite(client, FENCE, write);
      return Promise.allSettled([client.query('COMMIT'), queued]);
    });
    expect((await outer).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
  });

  it('does not count the statements that were sent while a write was queued', async () => {
    const failing = fencedWrite(client, FENCE, (_sql) => planned());
    await Promise.allSettled([write(client), failing]);
    await expect(client.query('COMMIT')).resolves.toEqual({ command: 'COMMIT' });
  });

  it("counts what pg's callback sends as the write's own", async () => {
    const send = client.query.bind(client);
    const answer = Promise.withResolvers<() => void>();
    client.query = async (text, values) =>
      typeof values === 'function' ? answer.resolve(Object(values)) : send(text, values);
    const failing = fencedWrite(client, FENCE, (sql) =>
      new Promise(
        (resolve) =>
          void sql.query(
            'READ',
            Object(() => resolve(write(client))),
          ),
      ).then(planned),
    );
    (await answer.promise)();
    await expect(failing).rejects.toThrow('planned');
    await expect(client.query('COMMIT')).resolves.toEqual({ command: 'COMMIT' });
  });
});

it("gives a detached task the pool of a DataSource that shows its starter's transaction", () => {
  const dataSource = Object.assign(runner.dataSource, { manager: runner.manager });
  const read = () => [runner.manager];
  TRANSACTION_READERS.add(read);
  onTestFinished(() => void TRANSACTION_READERS.delete(read));
  const arePools = () => [dataSource, runner.manager].map((sql) => 'take' in connectionSource(sql));
  expect([arePools(), detached(arePools)]).toEqual([
    [false, false],
    [true, false],
  ]);
});
