import { Client, Pool, type PoolConfig } from 'pg';
import { DataSource, EntitySchema } from 'typeorm';
import { onTestFinished } from 'vitest';
import { FENCE_TABLE_SQL, fencedWrite, type Fence, type SqlRunner } from '@latchkey/sdk';
import { createDatabase, queryOnce } from '../../support/postgres.js';

export const NOTE = new EntitySchema<{ text: string }>({
  name: 'notes',
  columns: { text: { type: 'text', primary: true } },
});

export const fence = (token: number, resource = 'orders/42'): Fence => ({ resource, token });
export const insert = (sql: SqlRunner, text: string): Promise<unknown> =>
  sql.query('INSERT INTO notes VALUES ($1)', [text]);

/** Writes `first`, and returns the function that lets the callback go on with `rest`. */
export async function startWrite(sql: SqlRunner): Promise<(end: (same: SqlRunner) => unknown) => Promise<unknown>> {
  const [halfDone, rest] = [Promise.withResolvers<void>(), Promise.withResolvers<(same: SqlRunner) => unknown>()];
  const writing = fencedWrite(sql, fence(1), async (same) => {
    await insert(same, 'first');
    halfDone.resolve();
    return (await rest.promise)(same);
  });
  await Promise.race([halfDone.promise, writing]);
  return (end) => (rest.resolve(end), writing);
}

/** A database with the fence's table and a table `notes`. The connections that it makes end with the test. */
export class FenceDatabase {
  private constructor(readonly url: string) {}

  static async create(): Promise<FenceDatabase> {
    const url = await createDatabase();
    await queryOnce(url, `${FENCE_TABLE_SQL}; CREATE TABLE notes (text text PRIMARY KEY)`);
    return new FenceDatabase(url);
  }

  async clear(): Promise<void> {
    await queryOnce(this.url, 'DELETE FROM latchkey_fence; DELETE FROM notes');
  }

  /** The committed notes, sorted. */
  async notes(): Promise<unknown[]> {
    return (await queryOnce(this.url, 'SELECT text FROM notes ORDER BY text')).map(({ text }) => text);
  }

  /** How many sessions match a condition on `pg_stat_activity`. */
  async sessions(condition: string): Promise<number> {
    const text = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND ${condition}`;
    return (await queryOnce(this.url, text)).length;
  }

  async client(): Promise<Client> {
    const client = new Client(this.url);
    await client.connect();
    onTestFinished(() => client.end());
    return client;
  }

  /** Ending it waits for every connection, so a test that leaks one fails. */
  pool(options: PoolConfig = {}): Pool {
    const pool = new Pool({ connectionString: this.url, ...options });
    onTestFinished(() => pool.end());
    return pool;
  }

  async dataSource(poolSize = 10): Promise<DataSource> {
    const dataSource = new DataSource({ type: 'postgres', url: this.url, poolSize, entities: [NOTE] });
    await dataSource.initialize();
    onTestFinished(() => dataSource.destroy());
    return dataSource;
  }
}
