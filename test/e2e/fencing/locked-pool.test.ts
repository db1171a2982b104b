// @module-tag postgres
// `@Locked` calls that keep a connection while they wait.
import { setTimeout as delay } from 'node:timers/promises';
import * as fc from 'fast-check';
import type { Pool } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { SqlRunner } from '@latchkey/sdk';
import { Gate } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import {
  type Accounts,
  balance,
  database,
  dataSource,
  deposit,
  inPg,
  inTypeOrm,
  pool,
  start,
  useAccounts,
} from './locked-accounts.js';

useAccounts();

describe.each(
  Object.entries<[() => SqlRunner, (accounts: Accounts) => Promise<unknown>]>({
    TypeORM: [() => dataSource, (accounts) => inTypeOrm((sql) => accounts.run(sql, () => deposit(sql)))],
    'TypeORM in a closure': [
      () => dataSource,
      (accounts) => inTypeOrm((sql) => accounts.run(null, () => deposit(sql))),
    ],
    'pg in a closure': [() => pool, (accounts) => inPg((sql) => accounts.run(null, () => deposit(sql)))],
    'a decorator': [() => pool, (accounts) => accounts.below()],
  }),
)('callers that wait in transactions of %s', (_, [shared, call]) => {
  /** Starts a holder without a connection, and then callers that take all eight. */
  async function crowd() {
    const { accounts } = await start();
    const hung = new Gate();
    onTestFinished(hung.open);
    const holder = accounts.run(null, () => hung.pass().then(() => deposit(shared())));
    await hung.reachedBy(1);
    const callers = Promise.allSettled(Array.from({ length: 12 }, () => call(accounts)));
    await expect.poll(() => pool.waitingCount + Object(dataSource.driver).master.waitingCount).toBeGreaterThan(0);
    return { hung, holder, callers };
  }

  it('leave the holder a connection', async () => {
    const { hung, holder, callers } = await crowd();
    hung.open();
    await holder;
    const counted = (await callers).filter(({ status }) => status === 'fulfilled');
    expect([counted.length, await balance()]).toEqual([12, 13]);
    await expect.poll(() => database.sessions('pid <> pg_backend_pid()')).toBeLessThanOrEqual(9);
  });

  it('make room for other queries while the holder hangs', async () => {
    const { hung, holder, callers } = await crowd();
    await shared().query('SELECT 1');
    hung.open();
    await holder;
    const refusals = (await callers).flatMap((each) => (each.status === 'rejected' ? [each.reason.message] : []));
    expect(refusals).toEqual(refusals.map(() => expect.stringContaining('Take the lock before the transaction')));
    expect(refusals.length).toBeGreaterThan(0);
    expect(refusals.length).toBeLessThanOrEqual(8);
    expect(await balance()).toBe(13 - refusals.length);
  });
});

it('refuses no waiter of a slow holder for a short queue at the pool', async () => {
  const { accounts } = await start();
  const slow = new Gate();
  onTestFinished(slow.open);
  const holder = accounts.run(null, slow.pass);
  await slow.reachedBy(1);
  const callers = Promise.allSettled(Array.from({ length: 6 }, () => accounts.below()));
  const busy = await Promise.all([pool.connect(), pool.connect()]);
  await delay(2_200);
  const queued = pool.query('SELECT 1');
  await delay(250);
  for (const client of busy) client.release();
  await queued;
  slow.open();
  await Promise.all([holder, callers]);
  expect(await balance()).toBe(6);
});

it('refuses no waiter while its lock serves callers that have no connection', async () => {
  const { accounts } = await start();
  const first = new Gate();
  onTestFinished(first.open);
  const holder = accounts.run(null, first.pass);
  await first.reachedBy(1);
  const ahead = Array.from({ length: 25 }, () => accounts.run(null, () => delay(100)));
  const callers = Array.from({ length: 12 }, () => accounts.below());
  first.open();
  await Promise.all([holder, ...ahead, ...callers]);
  expect(await balance()).toBe(12);
});

it('refuses no waiter that has no connection', async () => {
  const { accounts } = await start();
  const hung = new Gate();
  onTestFinished(hung.open);
  const holder = accounts.run(null, hung.pass);
  await hung.reachedBy(1);
  const inTransactions = Promise.allSettled(Array.from({ length: 8 }, () => accounts.below()));
  await expect.poll(() => database.sessions("state = 'idle in transaction'")).toBe(8);
  await delay(100);
  const others = Array.from({ length: 8 }, () => accounts.run(null, () => deposit(pool)));
  await pool.query('SELECT 1');
  hung.open();
  await Promise.all([holder, ...others]);
  const counted = (await inTransactions).filter(({ status }) => status === 'fulfilled');
  expect([counted.length, await balance()]).toEqual([4, 12]);
});

it("takes neither a holder's transaction nor an older one for a waiter's", async () => {
  const { accounts } = await start();
  const slow = new Gate();
  onTestFinished(slow.open);
  const pools = [database.pool({ max: 1 }), database.pool({ max: 1 })] as const;
  const occupy = async (single: Pool) => {
    const client = await single.connect();
    await client.query('BEGIN').then(slow.pass);
    await client.query('COMMIT');
    client.release();
  };
  const unrelated = occupy(pools[0]);
  await slow.reachedBy(1);
  await delay(100);
  const holder = accounts.run(null, () => occupy(pools[1]));
  await slow.reachedBy(2);
  const others = Promise.all([accounts.run(null, () => deposit(pool)), ...pools.map((each) => each.query('SELECT 1'))]);
  await Promise.race([others, delay(2_300)]).finally(slow.open);
  await Promise.all([unrelated, holder, others]);
  expect(await balance()).toBe(1);
});

it('counts every deposit, in whatever order its callers take the lock and a connection', async () => {
  const { accounts } = await start();
  const calls = [
    () => accounts.run(null, () => inTypeOrm(deposit)),
    () => accounts.run(null, () => deposit(pool)),
    () => accounts.fenced(),
    () => accounts.below(),
    () => inPg((sql) => accounts.run(null, () => deposit(sql))),
    ...[1, 2].map(() => () => inTypeOrm((sql) => accounts.run(sql, () => deposit(sql)))),
  ];
  const chosen = await fc.sample(fc.constantFrom(...calls), { seed: 1, numRuns: 50 });
  await Promise.all(chosen.map((call) => call()));
  expect(await balance()).toBe(50);
});
