// @module-tag postgres
import type { StateRowChange } from '@latchkey/replica';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { queryOnce, useOwnPostgres } from '../../../../test/support/postgres.js';
import { keyOf, metaOf, RowDatabase, version, VERSIONS } from '../test-support/row-database.js';

// A transaction in any database of the server can keep VACUUM from removing rows.
useOwnPostgres();

/** Removing this many versions triggers a vacuum. */
const MANY_VERSIONS = 100_000;
const PAGE_OF_CHANGES = 500;
const SHORT_VALUE_BYTES = 20;
const WAIT = { timeout: 60_000, interval: 20 };

let database: RowDatabase;

beforeEach(async () => {
  database = await RowDatabase.create();
});

afterEach(() => database.close());

function pages(change: (number: number) => StateRowChange): StateRowChange[][] {
  return Array.from({ length: MANY_VERSIONS / PAGE_OF_CHANGES }, (_, page) =>
    Array.from({ length: PAGE_OF_CHANGES }, (__, at) => change(page * PAGE_OF_CHANGES + at)),
  );
}

describe('a vacuum that takes minutes', () => {
  it('does not block a compaction, the next checkpoint or shutdown', async () => {
    // Slows the vacuum to one table page per 100 ms.
    const name = new URL(database.url).pathname.slice(1);
    await queryOnce(database.url, `ALTER DATABASE ${name} SET vacuum_cost_delay = 100`);
    await queryOnce(database.url, `ALTER DATABASE ${name} SET vacuum_cost_limit = 1`);
    const { checkpoints } = database;
    await checkpoints.save({ meta: metaOf(2), changes: pages((number) => version(number, SHORT_VALUE_BYTES)) });
    await checkpoints.save({
      meta: metaOf(3),
      changes: pages((number) => ({ key: keyOf(VERSIONS, number), value: null })),
    });
    await checkpoints.compactLog(metaOf(2));
    const vacuums = `SELECT 1 FROM pg_stat_progress_vacuum WHERE datname = current_database()`;
    await vi.waitFor(async () => expect(await queryOnce(database.url, vacuums)).toHaveLength(1), WAIT);
    await database.save(4, [version(MANY_VERSIONS)]);
    await checkpoints.compactLog(metaOf(3));
    await database.close();
    expect(await queryOnce(database.url, vacuums)).toHaveLength(1);
  });
});
