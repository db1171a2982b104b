import { Client } from 'pg';
import { expect, onTestFinished } from 'vitest';
import { queryOnce } from '../../../../test/support/postgres.js';
import { PostgresCheckpointStore } from '../postgres-checkpoint-store.js';
import type { PostgresLogStore } from '../postgres-log-store.js';
import { createPostgresStores } from '../postgres-stores.js';
import { StoreUpkeep } from '../upkeep/store-upkeep.js';
import { append, CLUSTER, command, meta, N1, storeAt } from './log-stores.js';
import { gone, META, rowOf, version } from './row-database.js';

export const SLACK_BYTES = 64 * 1024;
const VALUE_BYTES = 1_000;

/** A store whose data keeps its size while it is written, checkpointed and compacted. */
export class BusyStore {
  lastIndex = 0;
  readonly checkpoints: PostgresCheckpointStore;
  readonly upkeep: StoreUpkeep;
  private saved: readonly number[] = [];

  private constructor(readonly log: PostgresLogStore) {
    this.checkpoints = new PostgresCheckpointStore(log);
    this.upkeep = new StoreUpkeep(log, this.checkpoints, SLACK_BYTES);
    log.setCompanions(this.checkpoints);
  }

  static async open(url: string): Promise<BusyStore> {
    const store = new BusyStore(storeAt(url, { nodeId: N1, clusterId: CLUSTER }));
    await store.log.load();
    await store.work();
    return store;
  }

  async append(): Promise<number> {
    await this.log.persist(append(command(this.lastIndex + 1, 1, VALUE_BYTES)));
    return (this.lastIndex += 1);
  }

  async work(entryCount = 30): Promise<void> {
    const written: number[] = [];
    while (written.length < entryCount) written.push(await this.append());
    const versions = written.map((index) => version(index, VALUE_BYTES));
    const rows = written.map((_, at) => rowOf(META, at, VALUE_BYTES));
    await this.checkpoints.save({ meta: meta(this.lastIndex), changes: [rows, this.saved.map(gone), versions] });
    this.saved = written;
    await this.checkpoints.compactLog(meta(this.lastIndex - 1));
  }

  async sizeOf(tablePattern = '%'): Promise<number> {
    const size = `SELECT sum(pg_total_relation_size(oid)) AS size FROM pg_class
                  WHERE relnamespace = 'latchkey'::regnamespace AND relkind = 'r' AND relname LIKE $1`;
    return Number((await queryOnce(this.log.options.url, size, [tablePattern]))[0]?.['size']);
  }
}

/** Loads and scrubs the store. @returns the last index of its log */
export async function expectWholeStore(url: string): Promise<number> {
  const { logStore, verifier } = createPostgresStores({ url, nodeId: N1, clusterId: CLUSTER });
  onTestFinished(() => logStore.close());
  const { base, entries } = await logStore.load();
  let byteCount = 0;
  for await (const page of verifier.verify({ maxBytesPerPage: SLACK_BYTES })) byteCount += page.byteCount;
  expect(byteCount).toBeGreaterThan(0);
  return base.index + entries.length;
}

/** Runs the statements in a session named "reports", which stays open until the test ends. */
export async function openSession(url: string, statements: string): Promise<Client> {
  const client = new Client({ connectionString: url, application_name: 'reports' });
  await client.connect();
  onTestFinished(() => client.end());
  await client.query(statements);
  return client;
}
