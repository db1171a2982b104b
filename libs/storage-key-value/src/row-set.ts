import { randomBytes } from 'node:crypto';
import type { StateRowChange } from '@latchkey/replica';
import { MAX_BATCH_BYTES, MAX_BATCH_ROWS } from './limits.js';
import { bytesFrom, corruption, payloadOf, record, type KeyRange, type StoredRecord } from './records.js';

/**
 * The key prefix of a set of rows: the checkpoint, a staged snapshot, a journal, or the old rows that a view needs.
 * A set that neither the head nor this process refers to is garbage.
 */
export type RowSet = string;

/** Detects missing and stale rows, which their own checksums cannot. */
export type RowTotals = { readonly rowCount: number; readonly checksumSum: number };

export const NO_ROWS: RowTotals = { rowCount: 0, checksumSum: 0 };

const RANDOM_BYTES = 6;
const PREFIX_BYTES = 10;
const PRESENT = Buffer.of(1);
const DELETED = Buffer.of(0);

export function newRowSet(): RowSet {
  return `r${randomBytes(RANDOM_BYTES).toString('base64url')}`;
}

export function rowKey(set: RowSet, key: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from(`${set}0`), key]);
}

export function rowRange(set: RowSet, from: Uint8Array = new Uint8Array(0)): KeyRange {
  return { start: rowKey(set, from), end: Buffer.from(`${set}1`) };
}

export function rowRecord(set: RowSet, { key, value }: StateRowChange): StoredRecord {
  return value === null ? record(rowKey(set, key), DELETED) : record(rowKey(set, key), PRESENT, value);
}

/** @throws LogStoreError `corrupt` */
export function rowOf(found: StoredRecord): StateRowChange {
  const payload = payloadOf(found);
  return { key: bytesFrom(found.key, PREFIX_BYTES), value: payload[0] === DELETED[0] ? null : bytesFrom(payload, 1) };
}

export function tally({ rowCount, checksumSum }: RowTotals, { value }: StoredRecord, sign: 1 | -1): RowTotals {
  return { rowCount: rowCount + sign, checksumSum: (checksumSum + sign * value.readUInt32BE()) >>> 0 };
}

/** @throws LogStoreError `corrupt` */
export function assertTotals(found: RowTotals, expected: RowTotals): void {
  if (found.rowCount === expected.rowCount && found.checksumSum === expected.checksumSum) return;
  throw corruption(`its ${found.rowCount} rows are not the ${expected.rowCount} rows of the checkpoint`);
}

/** In key order. */
export function otherRowSets(live: Iterable<RowSet>): KeyRange[] {
  const ranges: KeyRange[] = [];
  let start: Buffer = Buffer.from('r');
  for (const set of [...new Set(live)].toSorted()) {
    ranges.push({ start, end: rowRange(set).start });
    start = rowRange(set).end;
  }
  return [...ranges, { start, end: Buffer.from('s') }];
}

/** Regroups pages of any size into batches. Only the last batch is marked, and it may be empty. */
export function* batchesOf(
  pages: Iterable<readonly StateRowChange[]>,
): Generator<{ readonly rows: readonly StateRowChange[]; readonly isLast: boolean }> {
  let rows: StateRowChange[] = [];
  let byteCount = 0;
  for (const page of pages) {
    for (const row of page) {
      if (rows.length >= MAX_BATCH_ROWS || byteCount >= MAX_BATCH_BYTES) {
        yield { rows, isLast: false };
        [rows, byteCount] = [[], 0];
      }
      rows.push(row);
      byteCount += row.key.length + (row.value?.length ?? 0);
    }
  }
  yield { rows, isLast: true };
}
