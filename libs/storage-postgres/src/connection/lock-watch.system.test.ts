// @module-tag postgres
import { Client } from 'pg';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { queryOnce } from '../../../../test/support/postgres.js';
import type { PostgresLogStore } from '../postgres-log-store.js';
import { createPlainDatabase, QUICK_CHECKS, sweepCutPoints } from '../test-support/cut-points.js';
import { loadedStoreAt, storeAt } from '../test-support/log-stores.js';
import { storeFailure } from './postgres-failure.js';
import { MIGRATION_LOCK } from './pooler/session-names.js';
import { StoreConnection } from './store-connection.js';

const LOCK_ROW = 'BEGIN; SELECT FROM latchkey.store FOR UPDATE';
const LOCK_MIGRATION = `SELECT pg_advisory_lock(${MIGRATION_LOCK})`;
/** Several times as many as it takes to end a stalled session. */
const CHECKS = 15;

let url: string;

beforeAll(async () => {
  url = await createPlainDatabase();
});

async function session(name: string, statement: string): Promise<Client> {
  const client = new Client({ connectionString: url, application_name: name }).on('error', () => undefined);
  await client.connect();
  const { rows } = await client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
  onTestFinished(async () => {
    client.connection.stream.destroy();
    const end = 'SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = $1';
    await expect.poll(() => queryOnce(url, end, [rows[0]?.pid])).toEqual([]);
  });
  await client.query(statement);
  return client;
}

/** Runs a statement under a watch, and cancels it after many checks. Returns the error's message. */
async function outcomeOf(statement: string, store: PostgresLogStore = storeAt(url, QUICK_CHECKS)): Promise<string> {
  const admin = await session('test', 'SELECT');
  const connection = await StoreConnection.open(url, 'latchkey n1');
  onTestFinished(() => connection.end());
  let isOver = false;
  const outcome = store
    .unblocked(connection, ({ client }) => client.query(statement))
    .then(
      () => 'succeeded',
      (error: unknown) => storeFailure(error, { stage: 'reading', database: 'test' }).message,
    )
    .finally(() => (isOver = true));
  const checks = new Set<string>();
  const hasWaited = async (): Promise<boolean> => {
    const { rows } = await admin.query<{ query_start: string }>(
      `SELECT query_start::text FROM pg_stat_activity
       WHERE datname = current_database() AND application_name = 'latchkey n1 locks' AND state = 'idle'`,
    );
    for (const row of rows) checks.add(row.query_start);
    return isOver || checks.size > CHECKS;
  };
  await expect.poll(hasWaited, { interval: QUICK_CHECKS.lockCheckIntervalMs }).toBe(true);
  await admin.query('SELECT pg_cancel_backend($1)', [connection.locator]);
  return outcome;
}

describe('a session that blocks a call', () => {
  it.each(['psql', 'pg_dump', 'latchkey', 'latchkey-backup', 'latchkey n10', 'latchkey n1 reports'])(
    'is named and left alone if it belongs to %s',
    async (name) => {
      await loadedStoreAt(url);
      const other = await session(name, LOCK_ROW);
      expect(await outcomeOf(LOCK_ROW)).toMatch(
        new RegExp(`blocked by pid \\d+ \\(${name}, role \\w+, idle in transaction\\)$`),
      );
      await other.query('COMMIT');
    },
  );

  it('is left alone by a process that has been fenced', async () => {
    const fenced = storeAt(url, QUICK_CHECKS);
    await fenced.load();
    await loadedStoreAt(url);
    const successor = await session('latchkey n1', LOCK_ROW);
    expect(await outcomeOf(LOCK_ROW, fenced)).toContain('blocked by');
    await successor.query('COMMIT');
  });

  it('is left alone while it runs a long migration', async () => {
    await loadedStoreAt(url);
    const worker = await session('latchkey n1', LOCK_MIGRATION);
    await worker.query('BEGIN; ALTER TABLE latchkey.peer ADD COLUMN added int');
    worker.query('SELECT pg_sleep(600)').catch(() => undefined);
    expect(await outcomeOf(LOCK_MIGRATION)).toContain('blocked by');
  });

  it('is ended if it has stalled in a migration on two connections', async () => {
    await loadedStoreAt(url);
    await session('latchkey n1', LOCK_MIGRATION);
    await session('latchkey n1', 'BEGIN; ALTER TABLE latchkey.store ADD COLUMN added int');
    const connection = await StoreConnection.open(url, 'latchkey n1');
    onTestFinished(() => connection.end());
    const work = () => connection.client.query(`${LOCK_MIGRATION}; ${LOCK_ROW}`);
    await expect(storeAt(url, QUICK_CHECKS).unblocked(connection, work)).resolves.toHaveLength(3);
  });

  it('is ended if its process has stopped reading a COPY, unlike a session that blocks nothing', async () => {
    await loadedStoreAt(url);
    const reader = await session('latchkey n1 view', 'BEGIN; SELECT FROM latchkey.store');
    const frozen = await session('latchkey n1', LOCK_ROW);
    frozen.connection.stream.pause();
    frozen.query(`COPY (SELECT repeat('x', 100000) FROM generate_series(1, 10000)) TO STDOUT`).catch(() => undefined);
    expect((await storeAt(url, QUICK_CHECKS).load()).entries).toEqual([]);
    await reader.query('COMMIT');
  });

  it('is ended by the first check if its transaction has long been idle', async () => {
    await loadedStoreAt(url);
    await session('latchkey n1 checkpoints', 'BEGIN; UPDATE latchkey.checkpoint SET epoch = epoch');
    // The load's lock time-out comes before a fourth check.
    expect((await storeAt(url, { ...QUICK_CHECKS, lockCheckIntervalMs: 2_600 }).load()).entries).toEqual([]);
  });

  it('is recognized even if the URL sets application_name', async () => {
    const renamed = `${await createPlainDatabase()}?application_name=shop`;
    await sweepCutPoints({ url: renamed, call: 'append', next: 'reload', stride: 3 });
  });
});
