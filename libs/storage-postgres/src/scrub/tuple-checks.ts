// What a load checks, split into the checks of one tuple and those between tuples. The database runs the latter.
import { isBefore } from '@latchkey/bytes';
import type { ClientBase } from 'pg';
import { readRecord } from '../checkpoint/checkpoint-record.js';
import { checkedRow, type RowTable } from '../checkpoint/row-source.js';
import { outOfOrder } from '../checkpoint/state-row-reader.js';
import {
  assertCheckpointInLog,
  assertEnds,
  assertFollows,
  BEGIN_READING,
  COLUMN_COUNT,
  COLUMNS,
  copiedRow,
  readStateRow,
} from '../log/log-reader.js';
import { entriesOf, type LogRow, type LogTail } from '../log/log-row.js';
import { BATCH_TABLE } from '../schema-names.js';
import type { ScrubbedTable } from './verified-tuples.js';

export const LOG_TUPLES: ScrubbedTable = {
  name: BATCH_TABLE,
  columns: COLUMNS,
  columnCount: COLUMN_COUNT,
  order: 'first_index',
  orderType: 'bigint',
  byteCount: 'octet_length(bytes)',
  verify: (tuples) => void entriesOf(copiedRow(tuples)),
};

export const stateTuples = (table: RowTable): ScrubbedTable => ({
  ...table,
  orderType: 'bytea',
  verify: (tuples) => {
    let lastKey: Buffer | null = null;
    table.read(tuples, (key, value, checksum) => {
      checkedRow(key, value, checksum);
      if (lastKey !== null && !isBefore(lastKey, key)) throw outOfOrder();
      lastKey = key;
    });
  },
});

/** The first row that does not follow the one before it, or else the last row. */
const END_OF_CHAIN = `
  SELECT json_build_object('firstIndex', first_index, 'lastIndex', last_index, 'checksum', checksum,
           'previousChecksum', previous_checksum,
           'before', json_build_object('lastIndex', index_before, 'checksum', checksum_before)) AS link
  FROM (
    SELECT first_index, last_index, checksum, previous_checksum, lead(first_index) OVER log AS next_index,
           lag(last_index, 1, $1::bigint) OVER log AS index_before, lag(checksum, 1, $2::bigint) OVER log AS checksum_before
    FROM ${BATCH_TABLE} WHERE first_index > $1 WINDOW log AS (ORDER BY first_index)) AS linked
  WHERE next_index IS NULL OR first_index - 1 <> index_before OR previous_checksum <> checksum_before
  ORDER BY first_index LIMIT 1`;

type Link = LogTail & Pick<LogRow, 'firstIndex' | 'previousChecksum'> & { readonly before: LogTail };

/** Returns the index after which the log's rows begin. @throws LogStoreError corrupt; fenced */
export async function verifyLogChain(client: ClientBase, epoch: number): Promise<number> {
  await client.query(BEGIN_READING);
  const { tail } = await readStateRow(client, epoch);
  const { record } = await readRecord(client);
  const { cut } = record;
  const link = (await client.query<{ readonly link: Link }>(END_OF_CHAIN, [cut.lastIndex, cut.checksum])).rows[0]?.link;
  await client.query('COMMIT');
  assertCheckpointInLog(record, tail);
  if (link !== undefined) assertFollows(link, link.before);
  assertEnds(link ?? cut, tail);
  return cut.lastIndex;
}
