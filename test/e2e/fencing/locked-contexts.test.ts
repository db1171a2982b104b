// @module-tag postgres
// A `@Locked` call that can reach a transaction which is not its own: through a pool, or through a library's async context.
import { DataSource, type EntityManager } from 'typeorm';
import { describe, expect, it } from 'vitest';
import { detached, fencedWrite, Latchkey, type SqlRunner } from '@latchkey/sdk';
import { currentLock, Locked } from '../../../apps/sdk/src/nest/index.js';
import { Gate } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import { fence, insert } from './fence-database.js';
import {
  ambient,
  balance,
  current,
  database,
  dataSource,
  deposit,
  eightTimes,
  inPg,
  inTypeOrm,
  pool,
  start,
  useAccounts,
} from './locked-accounts.js';

useAccounts();

/** Like that of nestjs-cls. */
class TransactionHost {
  get tx(): SqlRunner {
    return current();
  }

  isTransactionActive(): boolean {
    return ambient.getStore() !== undefined;
  }
}

const pause = (sql: SqlRunner) => sql.query('SELECT pg_sleep(0.2)');

it.each([
  ['a pg pool', inPg, () => pool],
  ['a pg pool in an object', inPg, () => ({ pool })],
  ['a DataSource', inTypeOrm, () => dataSource],
  ['a query runner', inTypeOrm, () => dataSource.createQueryRunner()],
])("takes no other caller's transaction from %s", async (_, inTransaction, argument) => {
  const { accounts } = await start();
  const written = new Gate();
  const first = inTransaction(async (sql) => {
    await accounts.run(sql, () => deposit(sql));
    await written.pass();
    await pause(sql);
  });
  await written.reachedBy(1);
  written.open();
  await Promise.all([first, accounts.run(argument(), () => deposit(pool))]);
  expect(await balance()).toBe(2);
});

it.each([inPg, inTypeOrm])(
  "shares no lock if an argument leads to other callers' transactions too (%#)",
  async (inTransaction) => {
    const { accounts } = await start();
    const batch: SqlRunner[] = [];
    const begun = new Gate();
    const all = eightTimes(() =>
      inTransaction(async (sql) => {
        batch.push(sql);
        await begun.pass();
        await accounts.run({ sql, batch }, () => deposit(sql));
      }),
    );
    await begun.reachedBy(8);
    begun.open();
    await all;
    expect(await balance()).toBe(8);
  },
);

describe.each(Object.entries({ pg: inPg, TypeORM: inTypeOrm }))(
  'in the context of a transaction of %s',
  (_, inTransaction) => {
    it.each(
      Object.entries<(ended: Promise<void>, call: () => Promise<unknown>, other: typeof detached) => unknown>({
        'a detached task': (_ended, call) => detached(call),
        'a detached task that asks later': (ended, call) => detached(() => ended.then(call)),
        'a task that asks later': (ended, call) => ended.then(call),
        'a task that asks later, under another lock': (ended, call, other) => ended.then(() => other(call)),
      }),
    )('%s waits for the commit', async (_name, startTask) => {
      const { accounts } = await start(TransactionHost);
      const ended = new Gate();
      let task: unknown;
      await inTransaction(async (sql) => {
        // The method that starts the task shares the lock of this call.
        await accounts.run(null, async () => undefined);
        await accounts.run(null, () => {
          const call = () => accounts.run(null, () => deposit(pool));
          task = startTask(ended.pass(), call, (work) => Object(accounts.other(null, async () => work())));
          return deposit(sql);
        });
        ended.open();
        await pause(sql);
        // The task must not keep the transaction's own calls from their turn.
        await accounts.brief(() => deposit(sql));
      });
      await task;
      expect(await balance()).toBe(3);
    });

    it("shares a lock among the caller's calls, also under another lock and in a detached task's transaction", async () => {
      const { accounts } = await start(TransactionHost);
      const add = () => accounts.run(null, () => deposit(current()));
      const thrice = () =>
        inTransaction(() =>
          add()
            .then(add)
            .then(() => accounts.other(null, add)),
        );
      await thrice();
      await inTransaction(() => detached(thrice));
      expect(await balance()).toBe(6);
    });
  },
);

it('refuses a detached call in the context of a transaction whose end cannot be seen', async () => {
  const prisma = { $executeRaw: String };
  const { accounts } = await start(TransactionHost);
  const call = ambient.run(Object(prisma), detached<Promise<unknown>>, () => accounts.run(null, async () => undefined));
  await expect(call).rejects.toThrow('must roll back');
});

it("shares a lock in a detached task's transaction if the library does not use AsyncLocalStorage", async () => {
  let active: SqlRunner | undefined;
  class Host {
    get tx(): SqlRunner | undefined {
      return active;
    }

    isTransactionActive(): boolean {
      return active !== undefined;
    }
  }
  const { accounts } = await start(Host);
  await detached(() =>
    inTypeOrm(async (sql) => {
      active = sql;
      await accounts.brief(() => deposit(sql));
      await accounts.brief(() => deposit(sql));
    }),
  );
  expect(await balance()).toBe(2);
});

describe('a fenced write that the transaction of TypeORM does not await', () => {
  class Audit {
    @Locked('audit', { fence: DataSource }) record(between: () => Promise<void>): Promise<unknown> {
      return currentLock<EntityManager>().transaction(async (manager) => {
        await insert(manager, 'first');
        await between();
        await insert(manager, 'second');
      });
    }
  }

  /** The caller commits while the write is half done. */
  async function commitDuring(write: (sql: SqlRunner, between: () => Promise<void>) => Promise<unknown>) {
    const halfDone = new Gate();
    let task: Promise<unknown> | undefined;
    const [caller] = await Promise.allSettled([
      inTypeOrm(async (sql) => {
        await deposit(sql);
        task = write(sql, halfDone.pass).catch(String);
        await halfDone.reachedBy(1);
      }),
    ]);
    halfDone.open();
    await task;
    // The caller's connection is back in the pool, and must not be in a transaction.
    await insert(dataSource, 'unrelated');
    return [Object(caller).reason?.message, await balance(), (await database.notes()).map(String).toSorted()];
  }

  it('has its own transaction if it is detached', async () => {
    const audit = (await start(TransactionHost, Audit)).app.get(Audit);
    const outcome = await commitDuring((_sql, between) => detached(() => audit.record(between)));
    expect(outcome).toEqual([undefined, 1, ['first', 'second', 'unrelated']]);
  });

  it('has its own transaction if it is detached, although the DataSource shows that of the context', async () => {
    // As typeorm-transactional does.
    const { manager } = dataSource;
    Object.defineProperty(dataSource, 'manager', { get: () => ambient.getStore() ?? manager });
    const audit = (await start(Audit)).app.get(Audit);
    const outcome = await commitDuring((_sql, between) => detached(() => audit.record(between)));
    expect(outcome).toEqual([undefined, 1, ['first', 'second', 'unrelated']]);
  });

  it.each([
    [true, expect.stringContaining('has undone other statements'), 0],
    [false, undefined, 1],
  ])(
    "makes the commit fail if its rollback undoes the caller's statements (%s)",
    async (isBeside, message, expected) => {
      const halfDone = new Gate();
      const [caller] = await Promise.allSettled([
        inTypeOrm(async (sql) => {
          if (!isBeside) await deposit(sql);
          const failing = fencedWrite(sql, fence(1), (same) =>
            insert(same, 'first')
              .then(halfDone.pass)
              .then(() => Promise.reject(new Error('planned'))),
          );
          await halfDone.reachedBy(1);
          if (isBeside) await deposit(sql);
          halfDone.open();
          await expect(failing).rejects.toThrow('planned');
        }),
      ]);
      expect([Object(caller).reason?.message, await balance(), await database.notes()]).toEqual([
        message,
        expected,
        [],
      ]);
    },
  );

  it('lets the caller commit after a write whose lock has ended', async () => {
    const lock = await (await start()).app.get(Latchkey).lock('audit').acquire();
    const halfDone = new Gate();
    await inTypeOrm(async (sql) => {
      const ending = fencedWrite(sql, fence(lock.fencingToken), (same) => insert(same, 'first').then(halfDone.pass));
      await halfDone.reachedBy(1);
      await lock.release();
      halfDone.open();
      await expect(ending).rejects.toThrow('audit');
      await deposit(sql);
    });
    expect([await balance(), await database.notes()]).toEqual([1, []]);
  });

  it('makes the commit fail while it runs', async () => {
    const audit = (await start(TransactionHost, Audit)).app.get(Audit);
    const outcome = await commitDuring((_sql, between) => audit.record(between));
    expect(outcome).toEqual([expect.stringContaining('Await the write'), 0, ['unrelated']]);
  });

  it('does so without @Locked too', async () => {
    const outcome = await commitDuring((sql, between) =>
      fencedWrite(sql, fence(1), (same) => insert(same, 'first').then(between)),
    );
    expect(outcome).toEqual([expect.stringContaining('Await the write'), 0, ['unrelated']]);
  });
});
