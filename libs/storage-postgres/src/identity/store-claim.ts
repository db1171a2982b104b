import { randomUUID } from 'node:crypto';
import { LogStoreError } from '@latchkey/replica';
import { MigrationExecutor } from 'typeorm';
import { EMPTY_LOG } from '../log/log-row.js';
import { writeClaim } from './claim-record.js';
import { checksumOfState } from '../log/durable-row.js';
import { StoreEntity } from '../entities/store.entity.js';
import { safeIntegerFrom } from '../connection/safe-integer.js';
import {
  CHECKPOINT_TABLE,
  IDENTITY_TABLE,
  MIGRATIONS_TABLE,
  SCHEMA,
  STORE_FORMAT,
  STORE_TABLE,
} from '../schema-names.js';
import { MIGRATION_LOCK } from '../connection/session-names.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { NEWEST_STORE_FORMAT } from './store-format.js';
import { HAS_OLD_VIEWS, updateViews } from '../migrations/view-updates.js';

/** The node and cluster that a store belongs to. */
export type StoreOwnership = { readonly nodeId: string; readonly clusterId: string };

/** The exclusive right to write to the store, valid until the next claim. */
export type StoreClaim = {
  /** Generated when the store is created, and replaced when it is reset. */
  readonly storeId: string;
  /** Incremented by each claim. */
  readonly epoch: number;
};

/**
 * Creates or updates the tables. An advisory lock serializes processes that start at the same time. The transaction
 * that holds it also does the work, so that a `LockWatch` sees what it waits for. Discard the connection after a failure.
 */
export async function migrate(connection: StoreConnection): Promise<void> {
  const { client, dataSource, runner } = connection;
  const executor = new MigrationExecutor(dataSource, runner);
  executor.transaction = 'all';
  const known = await client.query<{ readonly found: string | null; readonly hasOldViews: boolean }>(
    `SELECT to_regclass('${SCHEMA}.${MIGRATIONS_TABLE}')::text AS found, ${HAS_OLD_VIEWS} AS "hasOldViews"`,
  );
  // Usually no migration is pending, and the lock is not needed.
  if (known.rows[0]?.found !== null) {
    // TypeORM's own check reads `information_schema`, which is slow in a new session.
    const { rows } = await client.query<{ readonly name: string }>(`SELECT name FROM ${SCHEMA}.${MIGRATIONS_TABLE}`);
    if (dataSource.migrations.every(({ name }) => rows.some((row) => row.name === name)))
      return known.rows[0]?.hasOldViews === true ? updateViews(connection) : undefined;
  }
  await runner.startTransaction();
  await client.query('SELECT pg_advisory_xact_lock($1)', [MIGRATION_LOCK]);
  // IF NOT EXISTS needs CREATE on the database even when the schema exists.
  const schemas = await client.query('SELECT FROM pg_namespace WHERE nspname = $1', [SCHEMA]);
  if (schemas.rowCount === 0) await client.query(`CREATE SCHEMA ${SCHEMA}`);
  // A migration may take longer than the statements of a running node.
  await client.query('SET LOCAL statement_timeout = 0; SET LOCAL lock_timeout TO DEFAULT');
  await executor.executePendingMigrations();
  await runner.commitTransaction();
  await updateViews(connection);
}

/**
 * Makes this store object the only writer (FAILURE-MODES 33). The latest claim wins, because the previous process may
 * have died without the server noticing. If it is alive, its next write has an old epoch and is fenced. The update
 * waits for any write in flight, so later reads see everything that the previous owner will ever write.
 *
 * No exclusive advisory lock is held. It would add nothing to the epoch check in every write, and would block a new
 * process until the server drops the connection of a dead machine.
 * @param owner the id of the claiming store object
 * @param previousOwner makes the claim a compare-and-set; null stands for a store that was never claimed
 * @throws LogStoreError foreign; fenced when `previousOwner` no longer has the store
 */
export async function claimStore(
  connection: StoreConnection,
  ownership: StoreOwnership,
  { owner, previousOwner }: { readonly owner: string; readonly previousOwner?: string | null | undefined },
): Promise<StoreClaim> {
  if (typeof previousOwner !== 'string') await createIfNew(connection, ownership);
  await checkOwnership(connection, ownership);
  // All in one transaction and always in this order: each row fences the writes of one of the connections.
  await connection.client.query('BEGIN');
  const { rows } = await connection.client.query<{ readonly epoch: string; readonly store_id: string }>(
    `UPDATE ${STORE_TABLE} SET epoch = epoch + 1, owner = $1 WHERE id = 1 AND ($2 OR owner IS NOT DISTINCT FROM $3) RETURNING epoch, store_id`,
    [owner, previousOwner === undefined, previousOwner ?? null],
  );
  const claimed = rows[0];
  if (claimed === undefined) throw new LogStoreError('fenced', 'another process has claimed the database');
  await connection.client.query(`UPDATE ${CHECKPOINT_TABLE} SET epoch = $1`, [claimed.epoch]);
  await connection.client.query(`UPDATE ${IDENTITY_TABLE} SET owner = $1`, [owner]);
  const epoch = safeIntegerFrom(claimed.epoch, 'the epoch');
  await writeClaim(connection.runner.manager, epoch);
  await connection.client.query('COMMIT');
  return { storeId: claimed.store_id, epoch };
}

/**
 * Creates the store row if the database was never claimed. A claimed database without the row is damaged, not new: it
 * has lost its id and its vote.
 */
async function createIfNew({ client }: StoreConnection, { nodeId, clusterId }: StoreOwnership): Promise<void> {
  const state = { currentTerm: 0, votedFor: null, tail: EMPTY_LOG };
  await client.query(
    `INSERT INTO ${STORE_TABLE} (id, store_id, cluster_id, node_id, format, epoch, current_term, voted_for,
                                 last_index, last_checksum, state_checksum)
     SELECT 1, $1::text, $2::text, $3::text, $4::integer, 0, 0, NULL, 0, 0, $5::bigint
     FROM ${CHECKPOINT_TABLE} WHERE epoch = 0 ON CONFLICT DO NOTHING`,
    [randomUUID(), clusterId, nodeId, STORE_FORMAT, checksumOfState(state)],
  );
}

/** @throws LogStoreError foreign, corrupt */
export async function checkOwnership(
  { runner }: StoreConnection,
  { nodeId, clusterId }: StoreOwnership,
  advice: string = '',
): Promise<void> {
  const store = await runner.manager.findOneBy(StoreEntity, { id: 1 });
  if (store === null) throw new LogStoreError('corrupt', `${STORE_TABLE} is missing its row`);
  if (store.nodeId !== nodeId || store.clusterId !== clusterId) {
    const message =
      `the database belongs to node ${store.nodeId} of cluster ${store.clusterId}, ` +
      `not to node ${nodeId} of cluster ${clusterId}${advice}`;
    throw new LogStoreError('foreign', message);
  }
  refuseNewerFormat(store.format);
}

export function refuseNewerFormat(format: number): void {
  if (format > NEWEST_STORE_FORMAT) {
    const message = `the database was written by a newer Latchkey (format ${format}, this one knows ${NEWEST_STORE_FORMAT})`;
    throw new LogStoreError('foreign', message);
  }
}
