// @module-tag postgres
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { createLogin, createManagedDatabase } from '../../../../test/support/managed-postgres.js';
import { createDatabase, queryOnce, useOwnPostgres } from '../../../../test/support/postgres.js';
import { scratchDirectory } from '../../../../test/support/scratch.js';
import { BusyStore, expectWholeStore, openSession, SLACK_BYTES } from '../test-support/busy-store.js';
import { CHURNED_TABLES } from './churned-tables.js';
import { replaceWithLiveRows } from './table-rewrite.js';

// A transaction in any database of the server can keep old rows.
useOwnPostgres();

const SNAPSHOT = 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT';
const run = promisify(execFile);

async function workWithUpkeep(store: BusyStore, roundCount: number): Promise<void> {
  for (let round = 0; round < roundCount; round += 1) await Promise.all([store.work(), store.upkeep.runRound()]);
}

async function idleWithUpkeep(store: BusyStore): Promise<void> {
  for (let round = 0; round < 5; round += 1) await store.upkeep.runRound();
}

async function expectSmall(store: BusyStore): Promise<void> {
  expect(store.upkeep.problems()).toEqual([]);
  expect(await store.sizeOf('store')).toBeLessThanOrEqual(SLACK_BYTES);
  for (const tables of ['state_row', 'state_page', 'log_segment_%'])
    expect(await store.sizeOf(tables), tables).toBeLessThan(5 * SLACK_BYTES);
}

/** Dumps the database and restores it elsewhere. @returns the last index of the copy, which must be whole */
async function dumpAndRestore(url: string, ...flags: string[]): Promise<number> {
  const file = join(scratchDirectory(), 'dump.sql');
  await run('pg_dump', ['--no-owner', '--no-sync', '--file', file, ...flags, url]);
  const copy = await createDatabase();
  await run('psql', ['--single-transaction', '--set', 'ON_ERROR_STOP=1', '--file', file, copy]);
  return expectWholeStore(copy);
}

describe('a long transaction', () => {
  it.each([SNAPSHOT, 'BEGIN; SELECT pg_current_xact_id()'])(
    'of a role that cannot read the store leaves it small: %s',
    async (statements) => {
      const { url, adminUrl } = await createManagedDatabase();
      const store = await BusyStore.open(url);
      await openSession((await createLogin(adminUrl, 'shop')).href, statements);
      await workWithUpkeep(store, 20);
      await idleWithUpkeep(store);
      await expectSmall(store);
      expect(await expectWholeStore(url)).toBe(store.lastIndex);
    },
  );

  it('of a reader keeps its rows and is named, and the space comes back without further writes', async () => {
    const { url, adminUrl } = await createManagedDatabase();
    const store = await BusyStore.open(url);
    const { lastIndex } = store;
    const reader = await openSession(adminUrl, SNAPSHOT);
    await workWithUpkeep(store, 20);
    expect(store.upkeep.problems()).toEqual([expect.stringMatching(/\d MiB of old rows.* for pid \d+ \(reports\)$/)]);
    const { rows } = await reader.query(
      'SELECT last_index::int FROM latchkey.store UNION ALL SELECT max(last_index)::int FROM latchkey.log_batch',
    );
    expect(rows).toEqual([{ last_index: lastIndex }, { last_index: lastIndex }]);

    await reader.query('COMMIT; BEGIN; LOCK TABLE latchkey.store IN ACCESS SHARE MODE');
    await store.upkeep.runRound();
    expect(store.upkeep.problems()).toEqual([expect.stringContaining('could not free: lock timeout')]);
    await reader.query('COMMIT');
    await idleWithUpkeep(store);
    await expectSmall(store);
    await store.work();
    expect(await expectWholeStore(url)).toBe(store.lastIndex);
  });

  it('does not keep the log for ever by overlapping the next', async () => {
    const { url, adminUrl } = await createManagedDatabase();
    const store = await BusyStore.open(url);
    const readers = [await openSession(adminUrl, SNAPSHOT), await openSession(adminUrl, SNAPSHOT)];
    for (let round = 0; round < 6; round += 1) {
      await readers[round % 2]?.query(`COMMIT; ${SNAPSHOT}`);
      await store.work(2);
    }
    expect(await queryOnce(url, 'SELECT FROM latchkey.log_batch WHERE first_index = 1')).toEqual([]);
  });

  it('does not make writes scan a table that was small when they were planned', async () => {
    const { url } = await createManagedDatabase();
    const store = await BusyStore.open(url);
    await queryOnce(url, 'VACUUM ANALYZE latchkey.store');
    for (let count = 0; count < 100; count += 1) await store.append();
    await store.log.close();
    const counts = `SELECT seq_scan < 50 AS is_rare FROM pg_stat_user_tables WHERE relname = 'store' AND n_tup_upd > 130`;
    await expect.poll(() => queryOnce(url, counts)).toEqual([{ is_rare: true }]);
  });
});

describe('pg_dump restores to a whole store', { tags: ['psql'] }, () => {
  it('if the log is compacted between its snapshot and its locks', async () => {
    const { url, adminUrl } = await createManagedDatabase();
    await queryOnce(adminUrl, 'CREATE TABLE public.orders ()');
    const store = await BusyStore.open(url);
    const { lastIndex } = store;
    const migration = await openSession(adminUrl, 'BEGIN; LOCK TABLE public.orders');
    const restored = dumpAndRestore(adminUrl);
    await expect.poll(() => queryOnce(url, 'SELECT FROM pg_locks WHERE NOT granted')).toHaveLength(1);
    await workWithUpkeep(store, 8);
    await migration.query('COMMIT');
    expect(await restored).toBe(lastIndex);
  });

  it.each(['BEGIN', 'WITH sessions', 'COMMIT'])('if its snapshot begins before the %s of a rewrite', async (step) => {
    const { url, adminUrl } = await createManagedDatabase();
    const store = await BusyStore.open(url);
    const exporter = await openSession(adminUrl, 'SELECT');
    const client = await openSession(url, 'SELECT');
    const query = client.query.bind(client);
    let dumped: { readonly snapshot: unknown; readonly lastIndex: number } | undefined;
    const interrupted = async (text: unknown, values?: unknown[]) => {
      if (dumped === undefined && typeof text === 'string' && text.includes(step)) {
        await query('SET LOCAL idle_in_transaction_session_timeout = 0');
        await exporter.query(SNAPSHOT);
        const { rows } = await exporter.query<{ id: string }>('SELECT pg_export_snapshot() AS id');
        dumped = { snapshot: rows[0]?.id, lastIndex: store.lastIndex };
      }
      return query(text as string, values);
    };
    for (const table of CHURNED_TABLES.filter(({ garbage }) => garbage === undefined)) {
      await replaceWithLiveRows(Object.assign(client, { query: interrupted }), table, 'n1');
      await store.work(2);
    }
    expect(await dumpAndRestore(adminUrl, `--snapshot=${String(dumped?.snapshot)}`)).toBe(dumped?.lastIndex);
  });

  it('under load, beside a long transaction of the application', async () => {
    const { url, adminUrl } = await createManagedDatabase();
    const store = await BusyStore.open(url);
    await openSession((await createLogin(adminUrl, 'shop')).href, SNAPSHOT);
    const over = new AbortController();
    const write = async () => {
      while (!over.signal.aborted) await workWithUpkeep(store, 1);
    };
    const dump = async () => {
      for (let count = 0; count < 3; count += 1) {
        const { lastIndex } = store;
        expect(await dumpAndRestore(adminUrl)).toBeGreaterThanOrEqual(lastIndex);
      }
    };
    await Promise.all([write(), dump().finally(() => over.abort())]);
  });
});
