import { invariant, type LogEntry, type LogIndex } from '@latchkey/raft';
import type { ClientBase } from 'pg';
import { readRecord } from '../checkpoint/checkpoint-record.js';
import { readRowBefore } from './log-reader.js';
import { entriesOf, type LogTail } from './log-row.js';

/** Where an append starts: the log ends at `tail` once the rows from `dropFrom` on are deleted. */
export type AppendPoint = {
  readonly tail: LogTail;
  readonly dropFrom: number | null;
  /** The surviving entries of a row that the truncation splits. Rows are immutable, so these are written again. */
  readonly kept: readonly LogEntry[];
};

export const atTheEnd = (tail: LogTail): AppendPoint => ({ tail, dropFrom: null, kept: [] });

/**
 * @throws LogStoreError corrupt
 * @throws InvariantViolation if `truncateFrom` is already compacted
 */
export async function appendPointAt(client: ClientBase, tail: LogTail, truncateFrom: LogIndex): Promise<AppendPoint> {
  if (truncateFrom > tail.lastIndex) return atTheEnd(tail);
  const row = await readRowBefore(client, truncateFrom);
  // Read the record after the row, because a concurrent compaction first moves the cut and then deletes rows.
  const { base, cut } = (await readRecord(client)).record;
  invariant(truncateFrom > base.index, `cannot truncate at entry ${truncateFrom}: it is compacted`);
  if (row === null || row.firstIndex <= cut.lastIndex) return { tail: cut, dropFrom: truncateFrom, kept: [] };
  if (row.lastIndex < truncateFrom) {
    return { tail: { lastIndex: row.lastIndex, checksum: row.checksum }, dropFrom: truncateFrom, kept: [] };
  }
  return {
    tail: { lastIndex: row.firstIndex - 1, checksum: row.previousChecksum },
    dropFrom: row.firstIndex,
    kept: entriesOf(row).slice(0, truncateFrom - row.firstIndex),
  };
}
