// @module-tag postgres
// A `@Locked` method that goes on after `maxHoldMs`, and statements that are sent from callbacks.
import type { PoolClient } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { LockNotHeldError, type SqlRunner } from '@latchkey/sdk';
import { Gate } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import {
  balance,
  database,
  deposit,
  eightTimes,
  inPg,
  inTypeOrm,
  pool,
  start,
  useAccounts,
} from './locked-accounts.js';

useAccounts();

const overwrite = (sql: SqlRunner) => sql.query('UPDATE account SET balance = 100');

/** Runs `before`, lets the hold end and another caller deposit, and gives the outcome of `after`. */
async function overrun(
  around: (call: (sql: SqlRunner) => Promise<unknown>) => Promise<unknown>,
  method: (sql: SqlRunner, hang: () => Promise<unknown>) => Promise<unknown>,
) {
  const { accounts } = await start();
  // A new connection could take as long as the hold.
  await pool.query('SELECT 1');
  const hung = new Gate();
  onTestFinished(hung.open);
  let outcome: Promise<unknown> | undefined;
  const call = around((sql) => accounts.capped(() => (outcome = method(sql, hung.pass).catch((error) => error))));
  await expect(call).rejects.toThrow();
  await accounts.run(null, () => deposit(pool));
  hung.open();
  return outcome;
}

describe.each(Object.entries({ TypeORM: inTypeOrm, pg: inPg }))('after maxHoldMs, with %s', (_, inTransaction) => {
  it("a method writes nothing outside its caller's transaction", async () => {
    // A library that finds the transaction in the async context falls back to the pool.
    const outcome = await overrun(inTransaction, (_sql, hang) => hang().then(() => overwrite(pool)));
    expect([outcome, await balance()]).toEqual([expect.any(LockNotHeldError), 1]);
  });

  it("a method's own transaction unlocks its rows, and does not commit", async () => {
    const outcome = await overrun(
      (call) => call(pool),
      (_sql, hang) => inTransaction((sql) => Promise.resolve(overwrite(sql)).then(hang)),
    );
    expect([outcome, await balance()]).toEqual([expect.any(Error), 1]);
  });

  it("a method's own transaction writes nothing, even if it had only begun", async () => {
    const outcome = await overrun(
      (call) => call(pool),
      (_sql, hang) => inTransaction((sql) => hang().then(() => overwrite(sql))),
    );
    expect([outcome, await balance()]).toEqual([expect.any(Error), 1]);
  });
});

it('lets a method without a transaction record its failure after maxHoldMs', async () => {
  const unrelated = await pool.connect();
  onTestFinished(() => unrelated.release(true));
  await overrun(
    (call) => Promise.all([call(pool), unrelated.query('BEGIN')]),
    (sql, hang) => hang().then(() => deposit(sql)),
  );
  expect(await balance()).toBe(2);
});

it('unlocks the rows of a transaction whose cursor has stalled at maxHoldMs', async () => {
  const cursor = { submit: () => undefined, handleError: () => undefined };
  const inClient = async (call: (sql: SqlRunner) => Promise<unknown>) => {
    const client = await pool.connect();
    await client.query('BEGIN');
    try {
      await call(client);
    } finally {
      await Promise.allSettled([client.query('ROLLBACK')]);
      client.release();
    }
  };
  await overrun(inClient, async (sql, hang) => {
    await overwrite(sql);
    (sql as PoolClient).query(cursor);
    await hang();
  });
  expect(await balance()).toBe(1);
});

it('keeps the lock for a transaction that the method uses in a callback of pg', async () => {
  const { accounts } = await start();
  const other = database.pool({ max: 1 });
  await other.query('SELECT 1');
  const inCallback = (sql: SqlRunner) => new Promise((resolve) => other.query('SELECT 1', () => resolve(deposit(sql))));
  await eightTimes(() => inPg((sql) => accounts.run(null, () => inCallback(sql))));
  expect(await balance()).toBe(8);
});

it("does not take another caller's transaction for its own on a connection that it has opened", async () => {
  const { accounts, holders } = await start();
  const running = new Gate();
  const holder = accounts.run(null, () => pool.query('SELECT 1').then(running.pass));
  await running.reachedBy(1);
  const client = await pool.connect();
  onTestFinished(() => client.release(true));
  await new Promise((resolve) => client.on('notice', () => resolve(client.query('BEGIN'))).query('ROLLBACK', String));
  running.open();
  await holder;
  expect(await holders()).toBe(0);
});
