// @module-tag postgres
// A `@Locked` method in a transaction that it has not begun.
import { AsyncLocalStorage } from 'node:async_hooks';
import { Controller, Post, type CallHandler, type ExecutionContext, type Provider } from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import type { Pool } from 'pg';
import { from, lastValueFrom } from 'rxjs';
import { DataSource, type EntityManager } from 'typeorm';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { fenceSql, guardFence, Latchkey, type SqlRunner } from '@latchkey/sdk';
import { currentLock, LatchkeyModule, Locked } from '../../../apps/sdk/src/nest/index.js';
import { cluster, Gate, startReplica, useReplicas } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import { queryOnce } from '../../support/postgres.js';
import { fence, FenceDatabase, insert } from './fence-database.js';

useReplicas();

let database: FenceDatabase;
let pool: Pool;
let dataSource: DataSource;
beforeAll(async () => {
  database = await FenceDatabase.create();
  await queryOnce(database.url, 'CREATE TABLE account (balance int); INSERT INTO account VALUES (0)');
});
beforeEach(async () => {
  await database.clear();
  await queryOnce(database.url, 'UPDATE account SET balance = 0');
  [pool, dataSource] = [database.pool({ max: 8 }), await database.dataSource(8)];
});

const balance = async () => (await queryOnce(database.url, 'TABLE account'))[0]?.['balance'];
const eightTimes = (call: () => Promise<unknown>) => Promise.all(Array.from({ length: 8 }, call));

async function deposit(sql: SqlRunner): Promise<void> {
  const result = Object(await sql.query('TABLE account'));
  await sql.query('UPDATE account SET balance = $1', [(result.rows ?? result)[0].balance + 1]);
}

/** The transaction of the present call, where the module cannot see it. */
const ambient = new AsyncLocalStorage<SqlRunner>();
const current = (): SqlRunner => Object(ambient.getStore());

type InTransaction = <Result>(work: (sql: SqlRunner) => Promise<Result>) => Promise<Result>;
/** The pause before the commit lets the next holder read, if it has the lock. */
async function slowly<Result>(sql: SqlRunner, work: (sql: SqlRunner) => Promise<Result>): Promise<Result> {
  const result = await ambient.run(sql, work, sql);
  await sql.query('SELECT pg_sleep(0.02)');
  return result;
}
const inTypeOrm: InTransaction = (work) => dataSource.transaction((manager) => slowly(manager, work));
const inPg: InTransaction = async (work) => {
  const client = await pool.connect();
  try {
    await client.query('BEGIN');
    const result = await slowly(client, work);
    await client.query('COMMIT');
    return result;
  } finally {
    await client.query('ROLLBACK');
    client.release();
  }
};

const Transactional: MethodDecorator = (_target, _key, descriptor: PropertyDescriptor) => {
  const method = descriptor.value;
  descriptor.value = function (...args: unknown[]): unknown {
    return inPg(() => method.apply(this, args));
  };
};

class Accounts {
  @Transactional @Locked('account') below(): Promise<void> {
    return deposit(current());
  }

  @Locked('account') async run(_argument: unknown, work: () => Promise<unknown>): Promise<unknown> {
    return work();
  }

  @Locked('other') async other(_argument: unknown, work: () => Promise<unknown>): Promise<unknown> {
    return work();
  }

  @Locked((names: string[]) => names) async guarded(names: string[], sql: SqlRunner): Promise<void> {
    await guardFence(sql, fence(currentLock().fencingToken, names[0]));
    await deposit(sql);
  }

  @Locked('account', { fence: DataSource }) fenced(_argument?: unknown): Promise<void> {
    return currentLock<EntityManager>().transaction((manager) => deposit(manager));
  }
}

async function start(...providers: Provider[]) {
  const app = await startReplica({
    providers: [Accounts, { provide: DataSource, useValue: dataSource }, ...providers],
  });
  const holders = async () => (await app.get(Latchkey).lock('account').inspect()).holders.length;
  return { app, accounts: app.get(Accounts), holders };
}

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

  it('keeps no lock whose fence it has checked', async () => {
    const { accounts } = await start();
    await inTransaction(async (sql) => {
      await accounts.guarded(['a', 'b'], sql);
      await accounts.guarded(['b', 'c'], sql);
    });
    expect(await balance()).toBe(2);
  });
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

it('fails in a transaction whose end it cannot see, unless the method checks a fence', async () => {
  class TransactionHost {
    isTransactionActive(): boolean {
      return ambient.getStore() !== undefined;
    }
  }
  const { accounts } = await start(TransactionHost);
  const refusal = { message: expect.stringContaining('must roll back'), hasRun: true };
  await expect(inPg((sql) => accounts.run(null, () => deposit(sql)))).rejects.toMatchObject(refusal);
  const checked = (sql: SqlRunner) => sql.query(fenceSql(fence(currentLock().fencingToken))).then(() => deposit(sql));
  await eightTimes(() => inPg((sql) => accounts.run(null, () => checked(sql))));
  expect(await balance()).toBe(8);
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
