// @module-tag postgres
// A `@Locked` method starts a task, such as an event's listener, that takes the same lock in a transaction of its own.
import { describe, expect, it } from 'vitest';
import { detached, type SqlRunner } from '@latchkey/sdk';
import { Locked } from '../../../apps/sdk/src/nest/index.js';
import { Gate } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import { collectWholeHeap } from '../../support/heap.js';
import {
  balance,
  current,
  dataSource,
  deposit,
  inPg,
  inTypeOrm,
  pool,
  start,
  Transactional,
  useAccounts,
} from './locked-accounts.js';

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
    async function askBeforeCommit(
      prepare: (sql: SqlRunner) => Promise<unknown>,
      ask = (call: () => Promise<unknown>) => call(),
    ) {
      const { accounts } = await start();
      const prepared = new Gate();
      let task: Promise<unknown> | undefined;
      await inPg(async (first) => {
        await accounts.run(first, async () => {
          task = inTransaction(async (sql) => {
            await prepare(sql);
            await prepared.pass();
            return ask(() => accounts.run(sql, () => deposit(sql)));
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

    it('lets its own calls take turns', async () => {
      const twice = (call: () => Promise<unknown>) => Promise.all([call(), call()]).then(() => undefined);
      expect(await askBeforeCommit(async () => undefined, twice)).toEqual([undefined, 3]);
    });

    it("shares the lock if it is the method's transaction too", async () => {
      const { accounts } = await start();
      const ended = new Gate();
      await inTransaction(async (sql) => {
        let task: Promise<unknown> | undefined;
        await accounts.run(sql, () => {
          task = ended.pass().then(() => accounts.run(sql, () => deposit(sql)));
          return deposit(sql);
        });
        ended.open();
        await task;
      });
      expect(await balance()).toBe(2);
    });

    it('does not get the lock by detaching only its call', async () => {
      const outcome = await askBeforeCommit((sql) => sql.query('TABLE account'), detached);
      expect(outcome).toEqual([expect.objectContaining({ code: 'DEADLOCK' }), 1]);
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
    await client.query('COMMIT');
  } finally {
    client.release();
  }
  await expect.poll(holders).toBe(0);
});

it('shares the lock of a transaction that a method begins on the connection that it is given', async () => {
  const { accounts } = await start();
  await using runner = dataSource.createQueryRunner();
  await accounts.run(runner, () => runner.startTransaction().then(() => deposit(runner)));
  await accounts.run(runner, () => deposit(runner));
  await runner.commitTransaction();
  expect(await balance()).toBe(2);
});

it.each([inPg, inTypeOrm])(
  "shares the lock of a caller's transaction that was in a closure (%#)",
  async (inTransaction) => {
    const { accounts } = await start();
    await inTransaction(async (sql) => {
      await accounts.run(null, () => deposit(sql));
      await accounts.run(sql, () => deposit(sql));
    });
    expect(await balance()).toBe(2);
  },
);

it("does not share a lock among tasks through their starter's decorator", async () => {
  class Orders {
    @Transactional @Locked('orders/:0') async run(_id: number, work: () => Promise<unknown>): Promise<unknown> {
      return work();
    }
  }
  const orders = (await start(Orders)).app.get(Orders);
  await orders.run(1, () => Promise.all([1, 2, 3].map(() => orders.run(2, () => deposit(current())))));
  expect(await balance()).toBe(3);
});

it('keeps no earlier result of a method that starts its own next call', async () => {
  const last = new Gate();
  const results: WeakRef<object>[] = [];
  let latest: Promise<unknown> | undefined;
  class Pager {
    @Transactional @Locked('pager') async step(): Promise<object> {
      const result = {};
      if (results.push(new WeakRef(result)) < 10) latest = this.step();
      else await last.pass();
      return result;
    }
  }
  await (
    await start(Pager)
  ).app
    .get(Pager)
    .step()
    .then(() => undefined);
  await last.reachedBy(1);
  collectWholeHeap();
  const alive = results.slice(0, 5).filter((result) => result.deref() !== undefined);
  last.open();
  await latest;
  expect(alive).toEqual([]);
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

it('keeps the lock of a recursive call for the outer decorator, whose unseen transaction it may have joined', async () => {
  const Unseen: MethodDecorator = (_target, _key, descriptor: PropertyDescriptor) => {
    const method = descriptor.value;
    descriptor.value = function (...args: unknown[]): unknown {
      return method.apply(this, args);
    };
  };
  class Tree {
    @Unseen @Locked((name: string) => name) async visit(_name: string, work: () => unknown): Promise<unknown> {
      return work();
    }
  }
  const { app, holders } = await start(Tree);
  const tree = app.get(Tree);
  expect(await tree.visit('root', () => tree.visit('account', String).then(holders))).toBe(1);
  expect(await holders()).toBe(0);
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
