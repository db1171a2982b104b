import { setTimeout as sleep } from 'node:timers/promises';
import type { Pool, QueryResultRow } from 'pg';
import type { Client, HeldLock } from './system.js';

/** The default of Latchkey's SDK. */
const LEASE_TTL = '10 seconds';
/** A waiter tries again after one to two times this. */
const RETRY_MS = 25;

/** The free space lets an update stay in its page, without a new index entry. */
export const LEASE_TABLE_SCHEMA = `
  CREATE TABLE lease (name text COLLATE "C" PRIMARY KEY, token bigint NOT NULL, expires_at timestamptz NOT NULL)
    WITH (fillfactor = 70);
  CREATE TABLE entry (key text COLLATE "C" PRIMARY KEY, value bytea NOT NULL) WITH (fillfactor = 70)`;

const STATEMENTS = {
  // ON CONFLICT locks the row even if it changes nothing. NOT EXISTS spares a waiter that write and its commit.
  acquire: `
    INSERT INTO lease SELECT $1, 1, now() + interval '${LEASE_TTL}'
    WHERE NOT EXISTS (SELECT FROM lease WHERE name = $1 AND expires_at > now())
    ON CONFLICT (name) DO UPDATE SET token = lease.token + 1, expires_at = excluded.expires_at
    WHERE lease.expires_at <= now()
    RETURNING token`,
  // The row stays, because it counts the fencing tokens.
  release: `UPDATE lease SET expires_at = '-infinity' WHERE name = $1 AND token = $2 RETURNING token`,
  put: 'INSERT INTO entry VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value',
  insertAll: 'INSERT INTO entry SELECT * FROM unnest($1::text[], $2::bytea[])',
  get: 'SELECT value FROM entry WHERE key = $1',
} as const;

type Lease = HeldLock & { readonly fencingToken: number };

/** Locks and values in plain tables. Each call is one prepared statement, which commits by itself. */
export class LeaseTableClient implements Client {
  constructor(private readonly pool: Pool) {}

  /** Null while the lease is held. */
  async tryAcquire(name: string): Promise<Lease | null> {
    const lease = await this.#run<{ token: string }>('acquire', name);
    if (lease === undefined) return null;
    const release = async (): Promise<void> => {
      if ((await this.#run('release', name, lease.token)) === undefined) throw new Error(`the lease ${name} was lost`);
    };
    return { fencingToken: Number(lease.token), release };
  }

  async acquire(name: string): Promise<Lease> {
    for (;;) {
      const lease = await this.tryAcquire(name);
      if (lease !== null) return lease;
      await sleep(RETRY_MS * (1 + Math.random()));
    }
  }

  prepareLocks(): Promise<void> {
    return Promise.resolve();
  }

  put(key: string, value: Uint8Array): Promise<unknown> {
    return this.#run('put', key, value);
  }

  insert(key: string, value: Uint8Array): Promise<unknown> {
    return this.put(key, value);
  }

  insertAll(entries: readonly { readonly key: string; readonly value: Uint8Array }[]): Promise<unknown> {
    return this.#run(
      'insertAll',
      entries.map(({ key }) => key),
      entries.map(({ value }) => value),
    );
  }

  async get(key: string): Promise<Uint8Array | null> {
    return (await this.#run<{ value: Buffer }>('get', key))?.value ?? null;
  }

  watch(): Promise<void> {
    throw new Error('a plain table has no watches');
  }

  /** The pool is shared, and stays open. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  async #run<Row extends QueryResultRow>(
    name: keyof typeof STATEMENTS,
    ...values: unknown[]
  ): Promise<Row | undefined> {
    return (await this.pool.query<Row>({ name, text: STATEMENTS[name], values })).rows[0];
  }
}
