// @module-tag postgres
import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { createManagedDatabase } from '../../../test/support/managed-postgres.js';
import { Pooler } from '../../../test/support/poolers.js';
import { createDatabase, queryOnce } from '../../../test/support/postgres.js';
import type { PostgresLogStore } from './postgres-log-store.js';
import { CLUSTER, failureOf, loadedStoreAt, N1, storeAt } from './test-support/log-stores.js';
import { emptyStoreUrl } from './test-support/reused-database.js';

/** Loads the store, and tells whether other checks began beside that for a rollback. */
async function overlapsChecks(store: PostgresLogStore): Promise<boolean> {
  let overlaps = false;
  vi.spyOn(store.confirmed, 'assertNotRolledBack').mockImplementationOnce(async (client) => {
    const query = vi.spyOn(client, 'query');
    await setImmediate();
    overlaps = query.mock.calls.length > 0;
  });
  await store.load();
  return overlaps;
}

it('looks for a rollback before any other check, except in the first load of a takeover', async () => {
  const url = await emptyStoreUrl();
  const plain = storeAt(url);
  const standby = storeAt(url, { nodeId: N1, clusterId: CLUSTER, claimedAs: plain.owner });
  const results: boolean[] = [];
  for (const store of [plain, plain, standby, standby]) results.push(await overlapsChecks(store));
  expect(results).toEqual([false, false, true, false]);
});

it('does not take over a database that fails a check', async () => {
  const url = await createDatabase();
  const { owner } = await loadedStoreAt(url);
  await queryOnce(url, `ALTER DATABASE ${new URL(url).pathname.slice(1)} SET synchronous_commit = off`);
  const standby = storeAt(url, { nodeId: N1, clusterId: CLUSTER, claimedAs: owner });
  expect(await failureOf(standby.load())).toMatchObject({ code: 'unsafe' });
});

it('refuses a pooler that allows no transactions', { tags: ['pgbouncer'] }, async () => {
  await using pooler = await Pooler.pgbouncer((await createManagedDatabase()).url, { mode: 'statement' });
  expect(await failureOf(storeAt(pooler.url).load())).toMatchObject({ code: 'unsafe' });
});
