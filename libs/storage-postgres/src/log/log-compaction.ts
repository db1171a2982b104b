import { invariant, type LogPosition } from '@latchkey/raft';
import type { ClientBase } from 'pg';
import { updateRecord, type Writer } from '../checkpoint/checkpoint-save.js';
import { readRecord } from '../checkpoint/checkpoint-record.js';
import { readRowBefore } from './log-reader.js';
import { entriesOf, type LogTail } from './log-row.js';

/**
 * Returns the last row boundary that keeps every entry after `index`: at that entry if it ends its row, otherwise
 * before its row.
 * @throws LogStoreError corrupt
 */
export async function cutAt(client: ClientBase, { index, term }: LogPosition, before: LogTail): Promise<LogTail> {
  const row = await readRowBefore(client, index + 1);
  if (row === null || row.firstIndex <= before.lastIndex) return before;
  const entry = entriesOf(row)[index - row.firstIndex];
  invariant(entry === undefined || entry.term === term, `entry ${index} is of term ${entry?.term}, not ${term}`);
  if (row.lastIndex <= index) return { lastIndex: row.lastIndex, checksum: row.checksum };
  return { lastIndex: row.firstIndex - 1, checksum: row.previousChecksum };
}

/**
 * Advances the log's base in one statement. The rows up to the new cut become garbage, which any later compaction may
 * delete.
 * @returns the index of the last entry in those rows
 * @throws LogStoreError
 */
export async function moveBase(client: ClientBase, base: LogPosition, writer: Writer): Promise<number> {
  const found = await readRecord(client);
  const { record } = found;
  const checkpointIndex = record.meta?.index ?? 0;
  invariant(base.index <= checkpointIndex, `entry ${base.index} is not checkpointed: it cannot be compacted`);
  if (base.index <= record.base.index) {
    // Nothing changes, but the update tells a fenced process that it is fenced.
    await updateRecord(client, { found, next: record }, writer);
    return record.cut.lastIndex;
  }
  const cut = await cutAt(client, base, record.cut);
  await updateRecord(client, { found, next: { ...record, base, cut } }, writer);
  return cut.lastIndex;
}
