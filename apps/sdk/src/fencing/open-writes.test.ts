import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { detached } from '../locks/call-chain.js';
import { FakePool, FakePostgres, FENCE, planned } from '../test-support/fake-postgres.js';
import { FakeDataSource, type FakeQueryRunner } from '../test-support/fake-typeorm.js';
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

/** Returns the function that lets the callback go on with `last`. */
async function startWrite() {
  const [started, last] = [Promise.withResolvers<void>(), Promise.withResolvers<() => unknown>()];
  const writing = fencedWrite(runner, FENCE, async (sql) => {
    await write(sql);
    started.resolve();
    return (await last.promise)();
  });
  await Promise.race([started.promise, writing]);
  return (end: () => unknown) => (last.resolve(end), writing);
}

it('refuses the commit only while a write runs', async () => {
  const finish = await startWrite();
  await write(runner);
  await expect(runner.commitTransaction()).rejects.toThrow('cannot commit while a fenced write runs');
  await finish(String);
  await runner.commitTransaction();
  expect(database.states).toEqual(['committed']);
});

it('refuses the commit of a transaction that has lost a statement, but not that of the next', async () => {
  const finish = await startWrite();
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
