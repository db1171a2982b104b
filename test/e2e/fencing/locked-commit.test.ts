// @module-tag postgres
// A `@Locked` method in a transaction that it has not begun.
import { AsyncResource } from 'node:async_hooks';
import { Controller, Post, type CallHandler, type ExecutionContext } from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { from, lastValueFrom } from 'rxjs';
import { DataSource } from 'typeorm';
import { describe, expect, it, onTestFinished } from 'vitest';
import { detached, fenceSql, Latchkey, type SqlRunner } from '@latchkey/sdk';
import { enclosingFrames } from '../../../apps/sdk/src/locks/call-chain.js';
import { currentLock, LatchkeyModule, Locked } from '../../../apps/sdk/src/nest/index.js';
import { cluster, Gate, startReplica } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import { collectWholeHeap } from '../../support/heap.js';
import { fence, insert } from './fence-database.js';
import {
  Accounts,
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

/** What Knex passes to its callback. */
const opaque = () => ({ isTransaction: true, transaction: String });
const PROXY = new Proxy(opaque(), {});

describe('all of eight deposits count', () => {
  it.each(
    Object.entries<(accounts: Accounts) => Promise<unknown>>({
      'below a decorator': (accounts) => accounts.below(),
      'with a manager as an argument': (accounts) => inTypeOrm((sql) => accounts.run(sql, () => deposit(sql))),
      'with a manager that only its statements show': (accounts) =>
        inTypeOrm((sql) => accounts.run(null, () => deposit(sql))),
      'with a pg client in an object': (accounts) => inPg((db) => accounts.run({ db }, () => deposit(db))),
      'with a pg client deep in an object': (accounts) =>
        inPg((db) => accounts.run({ request: { context: { db } } }, () => deposit(db))),
      'with a pg client in an array': (accounts) => inPg((db) => accounts.run([{ db }], () => deposit(db))),
      'with a pg client that only its statements show': (accounts) =>
        inPg((sql) => accounts.run(null, () => deposit(sql))),
      'with the transaction of a library on pg': (accounts) =>
        inPg((sql) => accounts.run(opaque(), () => deposit(sql))),
      'with one proxy for all transactions': (accounts) => inPg((sql) => accounts.run(PROXY, () => deposit(sql))),
      'with guardFence': (accounts) => inTypeOrm((sql) => accounts.guarded(['account'], sql)),
      'with a fence by its token': (accounts) => accounts.fenced(),
      'with a fence, although the callers have emptied the pool': (accounts) =>
        inTypeOrm((sql) => accounts.fenced(sql)),
    }),
  )('%s', async (_, call) => {
    const { accounts, holders } = await start();
    await eightTimes(() => call(accounts));
    expect(await balance()).toBe(8);
    await expect.poll(holders).toBe(0);
  });

  it("in a global interceptor's transaction", async () => {
    @Controller()
    class Deposits {
      @Post() @Locked('account') add(): Promise<void> {
        return deposit(current());
      }
    }
    const intercept = (_context: ExecutionContext, next: CallHandler) =>
      from(inPg((): Promise<unknown> => lastValueFrom<unknown>(next.handle())));
    const module = await Test.createTestingModule({
      imports: [LatchkeyModule.forRoot(cluster.connectOptions)],
      controllers: [Deposits],
      providers: [{ provide: APP_INTERCEPTOR, useValue: { intercept } }],
    }).compile();
    const app = module.createNestApplication();
    await app.listen(0, '127.0.0.1');
    const url = await app.getUrl();
    const statuses = await eightTimes(async () => (await fetch(url, { method: 'POST' })).status);
    await app.close();
    expect([new Set(statuses), await balance()]).toEqual([new Set([201]), 8]);
  });
});

describe.each(Object.entries({ TypeORM: inTypeOrm, pg: inPg }))('a transaction of %s', (_, inTransaction) => {
  it('shares its lock among its calls, which take turns', async () => {
    const { accounts } = await start();
    const add = (sql: SqlRunner) => accounts.run(sql, () => deposit(sql));
    await eightTimes(() =>
      inTransaction(async (sql) => {
        await Promise.all([add(sql), add(sql)]);
        await accounts.other(sql, () => add(sql));
      }),
    );
    expect(await balance()).toBe(24);
  });

  it('keeps a lock once, however many of its calls take it', async () => {
    const { accounts } = await start();
    const depths: number[] = [];
    await inTransaction(async (sql) => {
      for (let call = 0; call < 20; call++) await accounts.run(sql, async () => depths.push(enclosingFrames().length));
    });
    expect(Math.max(...depths)).toBe(2);
  });

  it('keeps no lock of the method that has detached it', async () => {
    const { accounts, holders } = await start();
    const slow = new Gate();
    onTestFinished(slow.open);
    let background: Promise<unknown> | undefined;
    await accounts.run(null, async () => {
      background = detached(() => inTransaction(slow.pass));
      await slow.reachedBy(1);
    });
    expect(await holders()).toBe(0);
    slow.open();
    await background;
  });

  it('keeps the lock until its rollback', async () => {
    const { accounts, holders } = await start();
    const failing = inTransaction(async (sql) => {
      await accounts.run(sql, () => deposit(sql));
      throw new Error(`holders: ${await holders()}`);
    });
    await expect(failing).rejects.toThrow('holders: 1');
    await expect.poll(holders).toBe(0);
  });

  it('fails when its lock ends, which lets the next holder write although the caller hangs', async () => {
    const { app, accounts } = await start();
    const hung = new Gate();
    const lost = inTransaction(async (sql) => {
      await accounts.run(sql, () => deposit(sql));
      await hung.pass();
    }).catch((error: unknown) => error);
    await hung.reachedBy(1);
    await cluster.expireSession(app.get(Latchkey));
    await inTransaction((sql) => accounts.run(sql, () => deposit(sql)));
    hung.open();
    expect([await lost, await balance()]).toEqual([expect.any(Error), 1]);
  });

  it("frees the fence's row at maxHoldMs, although the caller hangs after the method", async () => {
    const { accounts } = await start();
    const hung = new Gate();
    const lost = inTransaction((sql) => accounts.limited(sql).then(hung.pass)).catch((error: unknown) => error);
    await hung.reachedBy(1);
    await inTransaction((sql) => accounts.guarded(['orders/42'], sql)).finally(hung.open);
    expect([await lost, await balance()]).toEqual([expect.any(Error), 1]);
  });

  it('keeps no lock whose fence it has checked', async () => {
    const { accounts } = await start();
    await inTransaction(async (sql) => {
      await accounts.guarded(['a', 'b'], sql);
      await accounts.guarded(['b', 'c'], sql);
    });
    expect(await balance()).toBe(2);
  });
});

describe('a second call in one transaction', () => {
  it('shares the lock if both get the transaction of a library on pg', async () => {
    const { accounts } = await start();
    await eightTimes(() =>
      inPg((sql) => {
        const given = opaque();
        const savepoint = { ...opaque(), parentTransaction: given };
        return Promise.all([given, savepoint].map((each) => accounts.run(each, () => deposit(sql))));
      }),
    );
    expect(await balance()).toBe(16);
  });

  it('shares the lock of a pg client in a closure if it is reentrant', async () => {
    const { accounts } = await start();
    await eightTimes(() => inPg((sql) => Promise.all([1, 2].map(() => accounts.reentrant(() => deposit(sql))))));
    expect(await balance()).toBe(16);
  });

  it.each([
    [inPg, 'pass { reentrant: true }'],
    [inTypeOrm, 'take the lock once'],
  ])('otherwise fails, and names the step (%#)', async (inTransaction, step) => {
    const { accounts } = await start();
    const twice = inTransaction(async (sql) => {
      await accounts.run(null, () => deposit(sql));
      await accounts.brief(() => deposit(sql));
    });
    await expect(twice).rejects.toThrow(step);
    expect(await balance()).toBe(0);
  });
});

it("does not share the lock of a decorator's transaction with a detached call", async () => {
  const { accounts } = await start();
  // The second call must have its connection before the first one commits.
  await eightTimes(() => pool.query('SELECT 1'));
  let background: Promise<unknown> | undefined;
  await accounts.below(() => (background = detached(() => accounts.below())));
  await background;
  expect(await balance()).toBe(2);
});

it.each([2, 3])('does not share that lock with a task that calls the method before the commit (%i)', async (turns) => {
  const { accounts } = await start();
  await eightTimes(() => pool.query('SELECT 1'));
  let again: Promise<unknown> | undefined;
  const callAgain = async (): Promise<void> => {
    // These take turns with the method's two statements, and the pause before the commit comes next.
    for (let count = 0; count < turns; count++) await current().query('SELECT');
    await accounts.below();
  };
  await accounts.below(() => (again = callAgain()));
  await again;
  expect(await balance()).toBe(2);
});

it('rolls back a transaction of TypeORM whose lock is lost before the commit', async () => {
  const { app, accounts } = await start();
  const lost = dataSource.transaction(async (sql) => {
    await accounts.run(sql, () => insert(sql, 'unlocked'));
    await cluster.expireSession(app.get(Latchkey));
  });
  await expect(lost).rejects.toMatchObject({ code: 'SESSION_LOST' });
  expect(await database.notes()).toEqual([]);
});

it('rejects the COMMIT of a pg client whose lock is lost, and leaves the client fit for use', async () => {
  const { app, accounts } = await start();
  const client = await database.client();
  await client.query('BEGIN');
  await accounts.run(client, () => insert(client, 'unlocked'));
  await cluster.expireSession(app.get(Latchkey));
  await expect(client.query('/* traced */ commit')).rejects.toMatchObject({ code: 'SESSION_LOST' });
  await insert(client, 'later');
  expect([await database.notes(), Object.hasOwn(client, 'query')]).toEqual([['later'], false]);
});

it('frees the lock of a transaction whose connection is lost', async () => {
  const { accounts, holders } = await start();
  const runner = dataSource.createQueryRunner();
  onTestFinished(() => runner.release());
  await runner.startTransaction();
  await accounts.run(runner, () => deposit(runner));
  await runner.query('SELECT pg_terminate_backend(pg_backend_pid())').catch(String);
  await expect.poll(holders).toBe(0);
});

it('fails if it is given a session of MongoDB that is in a transaction', async () => {
  const { accounts } = await start();
  const call = (isOpen: boolean) =>
    accounts.run({ session: { inTransaction: () => isOpen, commitTransaction: String } }, async () => undefined);
  await expect(call(true)).rejects.toThrow('must roll back');
  await call(false);
});

it('lets the method itself commit a transaction whose end it cannot see', async () => {
  const { accounts } = await start();
  let isOpen = true;
  const session = { inTransaction: () => isOpen, commitTransaction: async () => void (isOpen = false) };
  await expect(accounts.run({ session }, () => session.commitTransaction())).resolves.toBeUndefined();
});

it('fails in a transaction whose end it cannot see, unless the method checks a fence', async () => {
  class TransactionHost {
    isTransactionActive(): boolean {
      return ambient.getStore() !== undefined;
    }
  }
  const { accounts } = await start(TransactionHost);
  const refusal = { message: expect.stringContaining('must roll back'), hasRun: true };
  // The module sees no statement of another driver.
  const unseen = (work: () => Promise<unknown>) => inPg(() => accounts.run(null, work));
  await expect(unseen(async () => undefined)).rejects.toMatchObject(refusal);
  await eightTimes(() =>
    inPg((sql) => {
      const send = AsyncResource.bind((text: string) => sql.query(text).then(() => deposit(sql)));
      return accounts.run(null, () => send(fenceSql(fence(currentLock().fencingToken))));
    }),
  );
  expect(await balance()).toBe(8);
});

it('keeps no query runner that a long method has released', async () => {
  const { accounts } = await start();
  const used = () => dataSource.transaction(async ({ queryRunner }) => new WeakRef(Object(queryRunner)));
  await accounts.run(null, async () => {
    const first = await used();
    for (let count = 0; count < 3; count++) await used();
    collectWholeHeap();
    expect(first.deref() === undefined).toBe(true);
  });
});

it('takes no JSON for a transaction', async () => {
  const { accounts, holders } = await start();
  const body = {
    query: 1,
    isTransactionActive: true,
    connection: { subscribers: [] },
    isTransaction: true,
    transaction: 1,
  };
  await accounts.run({ body }, () => Promise.resolve());
  expect(await holders()).toBe(0);
});

it('refuses a fence that cannot work before any call', async () => {
  await expect(startReplica({ providers: [Accounts] })).rejects.toThrow('token DataSource, which no module provides');
  expect(() => Locked('a', { fence: DataSource, mode: 'read' })).toThrow('needs an exclusive lock');
  expect(() => Locked('a', { fence: Object({ query: 1 }) })).toThrow('fence must be');
});
