// @module-tag postgres
import { LogStoreError, type CheckpointStore, type StateRowChange } from '@latchkey/replica';
import { Client } from 'pg';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createDatabase, queryOnce, testPostgres, urlOfDatabase } from '../../../../test/support/postgres.js';
import { TcpProxy } from '../../../../test/support/tcp-proxy.js';
import { createPlainDatabase } from '../test-support/cut-points.js';
import { keyOf, META, metaOf, RowDatabase, rowOf } from '../test-support/row-database.js';

const VIEW_BYTES = 1_000;
/** Any number that the store itself does not lock. */
const DISK_LOCK = 1;
const WAIT = { timeout: 60_000, interval: 20 };

let proxy: TcpProxy;
let database: RowDatabase;

beforeEach(async () => {
  database = await RowDatabase.create(async (address) => {
    const url = new URL(address);
    proxy = await TcpProxy.into(url);
    return url.href;
  });
});

afterEach(async () => {
  await database.close();
  await proxy[Symbol.asyncDispose]();
});

/** Blocks commits of the checkpoint row, as a stalled disk would. Returns a function that unblocks them. */
async function holdCommits(): Promise<() => Promise<void>> {
  await queryOnce(
    database.url,
    `CREATE FUNCTION hang() RETURNS trigger LANGUAGE plpgsql AS
       $$ BEGIN PERFORM pg_advisory_xact_lock_shared(${DISK_LOCK}); RETURN NULL; END $$;
     CREATE CONSTRAINT TRIGGER hang AFTER UPDATE ON latchkey.checkpoint DEFERRABLE INITIALLY DEFERRED
       FOR EACH ROW EXECUTE FUNCTION hang()`,
  );
  const { url } = await testPostgres();
  const disk = new Client({ connectionString: urlOfDatabase(url, new URL(database.url).pathname.slice(1)) });
  await disk.connect();
  await disk.query(`SELECT pg_advisory_lock(${DISK_LOCK})`);
  return () => disk.end();
}

async function sessionWaitsFor(event: string): Promise<void> {
  const waiting = `
    SELECT 1 FROM pg_stat_activity
    WHERE datname = current_database() AND application_name = 'latchkey n1 checkpoints' AND wait_event = $1`;
  await vi.waitFor(async () => expect(await queryOnce(database.url, waiting, [event])).toHaveLength(1), WAIT);
}

const outcomeOf = (call: Promise<void>): Promise<string> =>
  call.then(
    () => 'saved',
    (error: unknown) => (error instanceof LogStoreError ? error.code : String(error)),
  );

/** Returns the checkpoint's index, followed by the first byte of each value. */
async function readRows(checkpoints: CheckpointStore): Promise<number[]> {
  const view = await checkpoints.openView();
  const bytes: number[] = [];
  for (let page = await view?.nextPage(VIEW_BYTES); page; page = await view?.nextPage(VIEW_BYTES)) {
    bytes.push(...page.map(({ value }) => value[0] ?? 0));
  }
  await view?.close();
  return [view?.meta.index ?? 0, ...bytes];
}

describe('a node whose database has no connection left for others', () => {
  it('saves its checkpoints on the connection that it opened at startup', async () => {
    const url = await createPlainDatabase();
    await using node = await RowDatabase.create(async () => url);
    await queryOnce(await createDatabase(), `ALTER ROLE ${new URL(url).username} CONNECTION LIMIT 0`);
    expect(await outcomeOf(node.save(2, [rowOf(META, 1)]))).toBe('saved');
  });
});

describe('a save that is still committing when the node abandons it', () => {
  const changes: StateRowChange[] = [{ key: keyOf(META, 1), value: Buffer.alloc(8, 2) }];
  const saveAgain = () => database.save(3, changes);
  const compact = () => database.checkpoints.compactLog(metaOf(1));

  it.each([
    ['the same save once more', saveAgain],
    ['a compaction of the log', compact],
  ])('is not partly undone by %s that started before the commit finished', async (_, next) => {
    await database.save(2, [rowOf(META, 1)]);
    const letCommitsEnd = await holdCommits();
    const first = outcomeOf(saveAgain());
    await sessionWaitsFor('advisory');
    proxy.cut();
    expect(await first).toBe('outcomeUnknown');
    const second = outcomeOf(next());
    await sessionWaitsFor('transactionid');
    await letCommitsEnd();
    const outcome = await second;
    expect(await readRows(database.checkpoints)).toEqual([3, 2]);
    // The retry reads the current record, and succeeds.
    expect(outcome).toBe('unavailable');
    await next();
    expect(await readRows(database.checkpoints)).toEqual([3, 2]);
  });
});
