// @module-tag postgres
// The store shares `pg_stat_statements` with the application, whose entries it would evict with ever new statements.
import { beforeAll, expect, it } from 'vitest';
import { createDatabase, trackStatements, useOwnPostgres } from '../../../test/support/postgres.js';
import { createPostgresStores } from './postgres-stores.js';
import { append, CLUSTER, command, loadedStoreAt, meta, N1 } from './test-support/log-stores.js';
import { gone, META, rowOf, version } from './test-support/row-database.js';

const VALUE_BYTES = 1_000;
const PAGE_BYTES = 8 * 1024;
const VERSIONS_PER_WRITE = 20;

useOwnPostgres();
let trackedStatements: () => Promise<string[]>;
beforeAll(async () => void (trackedStatements = await trackStatements()));

it.each([false, true])('loads, writes and scrubs add no new statements (with standbys: %s)', async (hasStandbys) => {
  const url = await createDatabase();
  let index = 0;
  const versions = (write: number) => Array.from({ length: VERSIONS_PER_WRITE }, (_, at) => write * 100 + at);
  const runProcess = async (): Promise<void> => {
    const claimer = await loadedStoreAt(url);
    await claimer.close();
    const claim = hasStandbys ? { claimedAs: claimer.owner } : {};
    const { logStore, checkpoints, verifier } = createPostgresStores({ url, nodeId: N1, clusterId: CLUSTER, ...claim });
    await logStore.load();
    for (let count = 0; count < 3; count += 1) {
      await logStore.persist(append(command((index += 1), 1, VALUE_BYTES)));
      const added = versions(index).map((number) => version(number, VALUE_BYTES));
      const removed = index > 2 ? versions(index - 2).map(gone) : [];
      await checkpoints.save({ meta: meta(index), changes: [[rowOf(META, 0, 8 + index)], removed, added] });
      if (index > 1) await checkpoints.compactLog(meta(index - 1));
      for await (const _ of verifier.verify({ maxBytesPerPage: PAGE_BYTES }));
    }
    await logStore.close();
  };
  for (let count = 0; count < 3; count += 1) await runProcess();
  const known = await trackedStatements();
  expect(known.join()).toContain('COPY (');

  for (let count = 0; count < 3; count += 1) await runProcess();
  expect((await trackedStatements()).filter((text) => !known.includes(text))).toEqual([]);
});
