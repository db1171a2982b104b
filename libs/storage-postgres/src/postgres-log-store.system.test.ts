// @module-tag postgres
import { describe, expect, it } from 'vitest';
import { nodeId } from '@latchkey/raft';
import { createDatabase, queryOnce, withServerSetting, useOwnPostgres } from '../../../test/support/postgres.js';
import { DropLogChecks1766000000000 } from './migrations/1766000000000-drop-log-checks.js';
import {
  append,
  CLUSTER,
  command,
  failureOf,
  indicesOf,
  loadedStoreAt,
  N1,
  storeAt,
} from './test-support/log-stores.js';
import { revertMigrations } from './test-support/older-database.js';

useOwnPostgres();

const LONG_LOG_ROWS = 700;
const LONG_LOG_BATCH = 30;
const ENTRY_BYTES = 300;

/** Returns the CHECK constraints that Postgres evaluates on each log write. */
async function checksIn(url: string): Promise<unknown[]> {
  const checks = await queryOnce(
    url,
    `SELECT conname AS name FROM pg_constraint
     WHERE contype = 'c' AND conrelid IN ('latchkey.store'::regclass, 'latchkey.log_batch'::regclass) ORDER BY 1`,
  );
  return checks.map(({ name }) => name);
}

describe('database that is not ours, FAILURE-MODES 32', () => {
  it('is refused when it belongs to another node or another cluster, naming both', async () => {
    const url = await createDatabase();
    await loadedStoreAt(url);
    const otherNode = await failureOf(storeAt(url, { nodeId: nodeId('n2'), clusterId: CLUSTER }).load());
    expect(otherNode.code).toBe('foreign');
    expect(otherNode.message).toBe(
      'the database belongs to node n1 of cluster orders, not to node n2 of cluster orders',
    );
    const otherCluster = await failureOf(storeAt(url, { nodeId: N1, clusterId: 'billing' }).load());
    expect(otherCluster.code).toBe('foreign');
    expect(otherCluster.message).toContain('cluster billing');
  });

  it('does not fence its owner by being refused', async () => {
    const url = await createDatabase();
    const owner = await loadedStoreAt(url);
    await failureOf(storeAt(url, { nodeId: nodeId('n2'), clusterId: CLUSTER }).load());
    await owner.persist(append(command(1)));
  });

  it('is refused when a newer Latchkey has written it', async () => {
    const url = await createDatabase();
    await loadedStoreAt(url);
    await queryOnce(url, 'UPDATE latchkey.store SET format = 99');
    expect(await failureOf(storeAt(url).load())).toMatchObject({
      code: 'foreign',
      message: expect.stringMatching(/newer Latchkey/),
    });
  });
});

describe('server on which "committed" would not mean durable, FAILURE-MODES 28', () => {
  it.each(['fsync', 'full_page_writes', 'synchronous_commit'])('is refused with %s off, naming it', async (setting) => {
    const url = await createDatabase();
    await withServerSetting(setting, 'off', async () => {
      const error = await failureOf(storeAt(url).load());
      expect(error.code).toBe('unsafe');
      expect(error.message).toContain(`${setting} = off`);
    });
    await loadedStoreAt(url);
  });

  it.each([
    ['fsync', 'full_page_writes'],
    ['full_page_writes', 'fsync'],
  ])('is accepted with %s off only if the URL waives that setting', async (setting, other) => {
    const url = new URL(await createDatabase());
    await withServerSetting(setting, 'off', async () => {
      url.searchParams.set('latchkey_durable_without', other);
      expect((await failureOf(storeAt(url.href).load())).message).toContain(`latchkey_durable_without=${setting}`);
      url.searchParams.set('latchkey_durable_without', setting);
      await loadedStoreAt(url.href);
    });
  });

  it('is refused when only this database commits asynchronously', async () => {
    const url = await createDatabase();
    const name = new URL(url).pathname.slice(1);
    await queryOnce(url, `ALTER DATABASE ${name} SET synchronous_commit = off`);
    expect(await failureOf(storeAt(url).load())).toMatchObject({ code: 'unsafe' });
  });
});

describe('two processes on one database, FAILURE-MODES 33', () => {
  it('the older one is fenced by its next write and by its next load', async () => {
    const url = await createDatabase();
    const older = await loadedStoreAt(url);
    await older.persist(append(command(1)));
    const younger = await loadedStoreAt(url);
    expect(younger.claim?.epoch).toBeGreaterThan(older.claim?.epoch ?? Number.NaN);
    expect(younger.claim?.storeId).toBe(older.claim?.storeId);
    expect(await failureOf(older.persist(append(command(2))))).toMatchObject({ code: 'fenced' });
    expect(await failureOf(older.load())).toMatchObject({ code: 'fenced' });
    await younger.persist(append(command(2, 2)));
    const { entries } = await storeAt(url).load();
    expect(entries.map((entry) => entry.term)).toEqual([1, 2]);
  });

  it('starting at the same time on a new database, both find a complete store, and one of them owns it', async () => {
    const url = await createDatabase();
    const twins = [storeAt(url), storeAt(url)];
    const loads = await Promise.allSettled(twins.map((store) => store.load()));
    for (const load of loads) {
      if (load.status === 'rejected') expect(load.reason).toMatchObject({ code: 'fenced' });
    }
    const writes = await Promise.allSettled(twins.map((store) => store.persist(append(command(1)))));
    expect(writes.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
  });
});

describe('a database from a version with CHECK constraints on the log', () => {
  it('is migrated by the first load, which drops the constraints', async () => {
    const url = await createDatabase();
    const older = await loadedStoreAt(url);
    await older.persist(append(command(1)));
    await older.close();
    await revertMigrations(url, DropLogChecks1766000000000);
    expect(await checksIn(url)).toEqual(['log_batch_check', 'store_id_check']);
    const store = storeAt(url);
    expect(indicesOf((await store.load()).entries)).toEqual([1]);
    expect(await checksIn(url)).toEqual([]);
    await store.persist(append(command(2)));
    expect(indicesOf((await store.load()).entries)).toEqual([1, 2]);
  });
});

describe('long log', () => {
  it('comes back whole over many pages', async () => {
    const url = await createDatabase();
    const store = await loadedStoreAt(url);
    for (let row = 0; row < LONG_LOG_ROWS; row += 1) {
      const first = row * LONG_LOG_BATCH + 1;
      const batch = Array.from({ length: LONG_LOG_BATCH }, (_, position) => command(first + position, 1, ENTRY_BYTES));
      await store.persist(append(...batch));
    }
    const { entries } = await storeAt(url).load();
    expect(indicesOf(entries)).toEqual(Array.from({ length: LONG_LOG_ROWS * LONG_LOG_BATCH }, (_, at) => at + 1));
  });
});
