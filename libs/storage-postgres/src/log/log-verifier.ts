import type { ClientBase } from 'pg';
import { readRecord } from '../checkpoint/checkpoint-record.js';
import {
  assertEnds,
  assertFollows,
  assertCheckpointInLog,
  BEGIN_READING,
  readPageAfter,
  readStateRow,
} from './log-reader.js';
import { entriesOf, type LogRow } from './log-row.js';
import { BATCH_TABLE } from '../schema-names.js';

/** The last row that was verified. */
export type VerifiedRow = Pick<LogRow, 'firstIndex' | 'lastIndex' | 'checksum'>;

export type LogPage = {
  /** Where the next page begins; null when this one has reached the end of the log. */
  readonly next: VerifiedRow | null;
  readonly rowCount: number;
  readonly byteCount: number;
};

/**
 * Verifies one page of rows following `after`, with the same checks as `load`. Each page uses a new snapshot, so the
 * log can change in between. If a truncation or compaction has removed `after`, starts again from the log's first row.
 * @throws LogStoreError corrupt, naming table or row; fenced
 */
export async function verifyLogPage(
  client: ClientBase,
  epoch: number,
  { after, maxBytes }: { readonly after: VerifiedRow | null; readonly maxBytes: number },
): Promise<LogPage> {
  await client.query(BEGIN_READING);
  const { tail } = await readStateRow(client, epoch);
  const { record } = await readRecord(client);
  assertCheckpointInLog(record, tail);
  const canResume = after !== null && after.firstIndex > record.cut.lastIndex && (await rowExists(client, after));
  const rows = await readPageAfter(client, canResume ? after.lastIndex : record.cut.lastIndex, maxBytes);
  await client.query('COMMIT');
  let end = canResume ? after : record.cut;
  let byteCount = 0;
  for (const row of rows) {
    assertFollows(row, end);
    entriesOf(row);
    end = row;
    byteCount += row.bytes.length;
  }
  const last = rows.at(-1);
  // Stop at the tail of this snapshot. Otherwise the scrub of a growing log might never end.
  const isAtEnd = last === undefined || last.lastIndex >= tail.lastIndex;
  if (isAtEnd) assertEnds(end, tail);
  return { next: isAtEnd ? null : verifiedRowOf(last), rowCount: rows.length, byteCount };
}

const verifiedRowOf = ({ firstIndex, lastIndex, checksum }: LogRow): VerifiedRow => ({
  firstIndex,
  lastIndex,
  checksum,
});

async function rowExists(client: ClientBase, { firstIndex, checksum }: VerifiedRow): Promise<boolean> {
  const text = `SELECT FROM ${BATCH_TABLE} WHERE first_index = $1 AND checksum = $2`;
  const { rowCount } = await client.query({ name: 'latchkey-row-held-1', text, values: [firstIndex, checksum] });
  return rowCount === 1;
}
