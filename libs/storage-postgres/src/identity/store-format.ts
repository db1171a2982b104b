import { invariant } from '@latchkey/raft';
import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import type { RowLocation } from '../log/log-writer.js';
import { STORE_TABLE } from '../schema-names.js';

/** The tables of `STORE_FORMAT`, with log entries and state rows of cluster version 10. */
export const NEWEST_STORE_FORMAT = 16;
const FORMAT_OF_CLUSTER_VERSION: Readonly<Record<number, number>> = {
  5: 11,
  6: 12,
  7: 13,
  8: 14,
  9: 15,
  10: NEWEST_STORE_FORMAT,
};

export const isMarkedFor = (clusterVersion: number, { format }: { readonly format: number }): boolean =>
  format >= (FORMAT_OF_CLUSTER_VERSION[clusterVersion] ?? Infinity);

/**
 * Makes builds that predate the cluster version refuse the database. The format never goes down.
 * @returns the new location of the store's row
 * @throws LogStoreError fenced
 */
export async function raiseStoreFormat(
  client: ClientBase,
  { epoch, clusterVersion }: { readonly epoch: number; readonly clusterVersion: number },
): Promise<RowLocation> {
  const format = FORMAT_OF_CLUSTER_VERSION[clusterVersion];
  invariant(format !== undefined, `cluster version ${clusterVersion} needs a newer Latchkey`);
  const { rows } = await client.query<{ readonly place: RowLocation }>(
    `UPDATE ${STORE_TABLE} SET format = GREATEST(format, $1) WHERE id = 1 AND epoch = $2 RETURNING ctid AS place`,
    [format, epoch],
  );
  if (rows[0] === undefined) throw new LogStoreError('fenced', 'another process has claimed the database');
  return rows[0].place;
}
