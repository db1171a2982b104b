// @module-tag postgres
// A `@Locked` method starts a task, such as an event's listener, that takes the same lock in a transaction of its own.
import { describe, expect, it } from 'vitest';
import type { SqlRunner } from '@latchkey/sdk';
import { Locked } from '../../../apps/sdk/src/nest/index.js';
import { Gate } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import { balance, dataSource, deposit, inPg, inTypeOrm, pool, start, useAccounts } from './locked-accounts.js';

useAccounts();

const inSerializable: typeof inPg = (work) => dataSource.transaction('SERIALIZABLE', work);

describe.each(Object.entries({ pg: inPg, TypeORM: inTypeOrm, 'TypeORM with an isolation level': inSerializable }))(
  "a task's transaction of %s",
  (_, inTransaction) => {
    it.each([true, false])('waits for the lock if it asks while the method runs (given: %s)', async (isGiven) => {
      const { accounts } = await start();
      const asked = Promise.withResolvers<void>();
      let task: Promise<unknown> | undefined;
      await inPg((first) =>
        accounts.run(first, async () => {
          task = inTransaction((sql) => {
            asked.resolve();
            return accounts.run(isGiven && sql, () => deposit(sql));
          });
          await asked.promise;
          await deposit(first);
        }),
      );
      await task;
      expect(await balance()).toBe(2);
    });

    /** The task asks between the method's end and the commit of the method's caller. */
    async function askBeforeCommit(prepare: (sql: SqlRunner) => Promise<unknown>) {
      const { accounts } = await start();
      const prepared = new Gate();
      let task: Promise<unknown> | undefined;
      await inPg(async (first) => {
        await accounts.run(first, async () => {
          task = inTransaction(async (sql) => {
            await prepare(sql);
            await prepared.pass();
            return accounts.run(sql, () => deposit(sql));
          }).catch((error: unknown) => error);
          await prepared.reachedBy(1);
          await deposit(first);
        });
        prepared.open();
        await first.query('SELECT pg_sleep(0.2)');
      });
      return [await task, await balance()];
    }

    it('waits for the commit if it asks after the method', async () => {
      expect(await askBeforeCommit(async () => undefined)).toEqual([undefined, 2]);
    });

    it('fails, and names the step, if the lock is kept for a statement that it has run', async () => {
      expect(await askBeforeCommit((sql) => sql.query('TABLE account'))).toEqual([
        expect.objectContaining({ code: 'DEADLOCK', message: expect.stringContaining('use detached()') }),
        1,
      ]);
    });
  },
);

it.each([
  ['BEGIN', 'UPDATE account SET balance = 1'],
  ['BEGIN; UPDATE account SET balance = 1'],
  ['BEGIN', 'SET LOCAL lock_timeout = 0; UPDATE account SET balance = 1'],
])('keeps the lock for a transaction that the method begins and its caller commits (%#)', async (...statements) => {
  const { accounts, holders } = await start();
  const client = await pool.connect();
  try {
    await accounts.run(null, async () => {
      for (const text of statements) await client.query(text);
    });
    expect(await holders()).toBe(1);
    await accounts.run(client, () => deposit(client));
    await client.query('COMMIT');
  } finally {
    client.release();
  }
  await expect.poll(holders).toBe(0);
  expect(await balance()).toBe(2);
});

it("keeps a task's lock for its own decorator, whose transaction cannot be seen", async () => {
  let beforeCommit: () => Promise<unknown> = async () => undefined;
  const Unseen: MethodDecorator = (_target, _key, descriptor: PropertyDescriptor) => {
    const method = descriptor.value;
    descriptor.value = async function (...args: unknown[]): Promise<void> {
      await method.apply(this, args);
      await beforeCommit();
    };
  };
  class Orders {
    @Unseen @Locked('account') async run(work: () => unknown): Promise<void> {
      work();
    }
  }
  const { app, holders } = await start(Orders);
  const orders = app.get(Orders);
  let task: Promise<unknown> | undefined;
  let held: number | undefined;
  await orders.run(() => (task = orders.run(() => (beforeCommit = async () => (held = await holders())))));
  await task;
  expect(held).toBe(1);
});

it("refuses a task's transaction whose end cannot be seen", async () => {
  const { accounts } = await start();
  const session = { inTransaction: () => true, commitTransaction: String };
  let task: Promise<unknown> | undefined;
  await accounts.run(null, async () => {
    task = accounts.run({ session }, async () => undefined);
  });
  await expect(task).rejects.toThrow('must roll back');
});
