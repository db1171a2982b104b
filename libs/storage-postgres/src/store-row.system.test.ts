// @module-tag postgres
import { expect, it, vi } from 'vitest';
import { queryOnce } from '../../../test/support/postgres.js';
import { metaOf, RowDatabase, version } from './test-support/row-database.js';

/** Enough to fill a few hundred heap pages. */
const WRITES = 10_000;

/** Updates the row many times in one transaction, which keeps the dead tuples as a user's open transaction would. */
const WRITE_OFTEN = `
  DO $$
  DECLARE place tid;
  BEGIN
    SET LOCAL enable_seqscan = off;
    SELECT ctid INTO place FROM latchkey.store WHERE id = 1;
    FOR write IN 1..${WRITES} LOOP
      UPDATE latchkey.store SET epoch = epoch WHERE ctid = place RETURNING ctid INTO place;
    END LOOP;
  END $$`;

/** Counts the sequential scans of the table. Waits for other sessions to end, which flushes their statistics. */
async function searchesOfWholeTable(url: string): Promise<unknown> {
  const others = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()`;
  await vi.waitFor(async () => expect(await queryOnce(url, others)).toEqual([]), { timeout: 60_000, interval: 20 });
  const [found] = await queryOnce(url, `SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 'store'`);
  return found?.['seq_scan'];
}

it('finds its row without a sequential scan in a table that a long transaction has filled with dead tuples', async () => {
  const database = await RowDatabase.create();
  await database.close();
  await queryOnce(database.url, WRITE_OFTEN);
  await queryOnce(database.url, 'VACUUM latchkey.store');
  const before = await searchesOfWholeTable(database.url);

  await database.reopen();
  await database.save(2, [version(2)]);
  await database.checkpoints.compactLog(metaOf(1));
  await database.stores.identity.identify();
  for await (const page of database.stores.verifier.verify({ maxBytesPerPage: 1024 })) expect(page.table).not.toBe('');
  await database.close();

  expect(await searchesOfWholeTable(database.url)).toBe(before);
});
