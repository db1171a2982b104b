// An application whose `@Locked` methods are called in transactions that they have not begun.
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Provider } from '@nestjs/common';
import type { Pool } from 'pg';
import { DataSource, type EntityManager } from 'typeorm';
import { beforeAll, beforeEach } from 'vitest';
import { guardFence, Latchkey, type SqlRunner } from '@latchkey/sdk';
import { currentLock, Locked } from '../../../apps/sdk/src/nest/index.js';
import { startReplica, useReplicas } from '../../../apps/sdk/src/nest/test-support/replicas.js';
import { queryOnce } from '../../support/postgres.js';
import { fence, FenceDatabase } from './fence-database.js';

export let database: FenceDatabase;
export let pool: Pool;
export let dataSource: DataSource;

/** Gives each test of the calling file a cluster, a balance of 0, and two pools of eight connections. */
export function useAccounts(): void {
  useReplicas();
  beforeAll(async () => {
    database = await FenceDatabase.create();
    await queryOnce(database.url, 'CREATE TABLE account (balance int); INSERT INTO account VALUES (0)');
  });
  beforeEach(async () => {
    await database.clear();
    await queryOnce(database.url, 'UPDATE account SET balance = 0');
    [pool, dataSource] = [database.pool({ max: 8 }), await database.dataSource(8)];
  });
}

export const balance = async () => (await queryOnce(database.url, 'TABLE account'))[0]?.['balance'];
export const eightTimes = (call: () => Promise<unknown>) => Promise.all(Array.from({ length: 8 }, call));

export async function deposit(sql: SqlRunner): Promise<void> {
  const result = Object(await sql.query('TABLE account'));
  await sql.query('UPDATE account SET balance = $1', [(result.rows ?? result)[0].balance + 1]);
}

/** The transaction of the present call, where the module cannot see it. */
export const ambient = new AsyncLocalStorage<SqlRunner>();
export const current = (): SqlRunner => Object(ambient.getStore());

type InTransaction = <Result>(work: (sql: SqlRunner) => Promise<Result>) => Promise<Result>;
/** The pause before the commit lets the next holder read, if it has the lock. */
async function slowly<Result>(sql: SqlRunner, work: (sql: SqlRunner) => Promise<Result>): Promise<Result> {
  const result = await ambient.run(sql, work, sql);
  await sql.query('SELECT pg_sleep(0.02)');
  return result;
}
export const inTypeOrm: InTransaction = (work) => dataSource.transaction((manager) => slowly(manager, work));
export const inPg: InTransaction = async (work) => {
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

export const Transactional: MethodDecorator = (_target, _key, descriptor: PropertyDescriptor) => {
  const method = descriptor.value;
  descriptor.value = function (...args: unknown[]): unknown {
    return inPg(() => method.apply(this, args));
  };
};

export class Accounts {
  @Transactional @Locked('account') below(first?: () => unknown): Promise<void> {
    first?.();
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

  @Locked('account', { maxHoldMs: 1_000 }) async limited(sql: SqlRunner): Promise<void> {
    await guardFence(sql, fence(currentLock().fencingToken));
    await deposit(sql);
  }

  @Locked('account', { maxHoldMs: 1_000 }) async capped(work: () => Promise<unknown>): Promise<unknown> {
    return work();
  }

  @Locked('account', { reentrant: true }) async reentrant(work: () => Promise<unknown>): Promise<unknown> {
    return work();
  }

  @Locked('account', { deadlockTimeoutMs: 10, waitMs: 500 }) async brief(work: () => Promise<unknown>) {
    return work();
  }

  @Locked('account', { fence: DataSource }) fenced(_argument?: unknown): Promise<void> {
    return currentLock<EntityManager>().transaction((manager) => deposit(manager));
  }
}

export async function start(...providers: Provider[]) {
  const app = await startReplica({
    providers: [Accounts, { provide: DataSource, useValue: dataSource }, ...providers],
  });
  const holders = async () => (await app.get(Latchkey).lock('account').inspect()).holders.length;
  return { app, accounts: app.get(Accounts), holders };
}
