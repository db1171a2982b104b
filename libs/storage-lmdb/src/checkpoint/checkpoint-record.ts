import type { SnapshotMeta } from '@latchkey/raft';
import { jsonRecord, type StoredRecord } from '../file/records.js';
import { corruption } from '../file/store-errors.js';
import type { RecordFile } from '../file/record-file.js';
import { readHead, type LogEnd, type LogHead } from '../log/log-head.js';
import type { StoreFiles } from '../store-directory.js';
import { checkpointKey, rowRange, type Generation } from './generation.js';

/** Detects missing and stale rows, which their own checksums cannot. */
export type RowTotals = { rowCount: number; checksumSum: number };

export type StoredCheckpoint = {
  readonly generation: Generation;
  /** Null before the first checkpoint. */
  readonly meta: SnapshotMeta | null;
  readonly totals: RowTotals;
};

export function emptyTotals(): RowTotals {
  return { rowCount: 0, checksumSum: 0 };
}

export function tally(totals: RowTotals, row: StoredRecord, sign: 1 | -1): void {
  totals.rowCount += sign;
  totals.checksumSum = (totals.checksumSum + sign * row.checksum) >>> 0;
}

export function checkpointRecord(checkpoint: StoredCheckpoint): StoredRecord {
  return jsonRecord(checkpointKey(checkpoint.generation), checkpoint);
}

/** @throws LogStoreError `corrupt` if the two files do not belong together */
export function readCheckpoint(files: StoreFiles): StoredCheckpoint {
  files.state.assertOwner();
  const head = readHead(files.log);
  return readCheckpointUnclaimed(files.state, head, files.segments.end(head));
}

export function readCheckpointUnclaimed(
  state: RecordFile,
  { generation, base }: LogHead,
  { lastIndex }: LogEnd,
): StoredCheckpoint {
  // The checksum shows that checkpointRecord wrote it.
  const found = state.getJson(checkpointKey(generation)) as StoredCheckpoint | null;
  const index = found?.meta?.index ?? 0;
  if (index < base.index || index > lastIndex) {
    throw corruption(state.path, `its checkpoint (${index}) is outside the log (${base.index} to ${lastIndex})`);
  }
  if (found === null && state.count(rowRange(generation)) > 0) {
    throw corruption(state.path, 'the checkpoint record is missing');
  }
  return found ?? { generation, meta: null, totals: emptyTotals() };
}
