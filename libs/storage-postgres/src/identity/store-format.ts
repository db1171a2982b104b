import { invariant } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import type { RowPlace } from '../log/log-writer.js';
import { STORE_TABLE } from '../schema-names.js';

/** The tables of `STORE_FORMAT`, with log entries and state rows of cluster version 5. */
export const NEWEST_STORE_FORMAT = 11;
const CLUSTER_VERSION_OF_NEWEST = 5;

/**
 * Makes builds that predate the cluster version refuse the database.
 * @returns the new location of the store's row
 * @throws LogStoreError fenced
 */
export async function raiseStoreFormat(
  client: ClientBase,
  { epoch, clusterVersion }: { readonly epoch: number; readonly clusterVersion: number },
): Promise<RowPlace> {
  invariant(clusterVersion === CLUSTER_VERSION_OF_NEWEST, `cluster version ${clusterVersion} needs a newer Latchkey`);
  const { rows } = await client.query<{ readonly place: RowPlace }>(
    `UPDATE ${STORE_TABLE} SET format = $1 WHERE id = 1 AND epoch = $2 RETURNING ctid AS place`,
    [NEWEST_STORE_FORMAT, epoch],
  );
  if (rows[0] === undefined) throw new LogStoreError('fenced', 'another process has claimed the database');
  return rows[0].place;
}
