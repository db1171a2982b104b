import { createHash } from 'node:crypto';
import type { StateRow } from '@latchkey/replica';
import type { RecordFile, Snapshot } from '../file/record-file.js';
import { bytesFrom, record, type KeyRange, type StoredRecord } from '../file/records.js';
import { corruption } from '../file/store-errors.js';
import { emptyTotals, tally, type RowTotals } from './checkpoint-record.js';
import { rowRange, type Generation } from './generation.js';

/** LMDB keys are limited to 1,978 bytes. A longer row key is cut here, followed by its hash, and kept whole in the value. */
const MAX_INLINE_KEY_BYTES = 1_900;
const KEY_LENGTH_BYTES = 4;

/** Converts between the state rows of one generation and records. */
export class RowCodec {
  readonly range: KeyRange;

  constructor(generation: Generation) {
    this.range = rowRange(generation);
  }

  keyOf(key: Uint8Array): Buffer {
    if (key.length <= MAX_INLINE_KEY_BYTES) return Buffer.concat([this.range.start, key]);
    const hash = createHash('sha256').update(key).digest();
    return Buffer.concat([this.range.start, key.subarray(0, MAX_INLINE_KEY_BYTES), hash]);
  }

  encode({ key, value }: StateRow): StoredRecord {
    if (key.length <= MAX_INLINE_KEY_BYTES) return record(this.keyOf(key), Buffer.from(value));
    const bytes = Buffer.concat([Buffer.alloc(KEY_LENGTH_BYTES), key, value]);
    bytes.writeUInt32BE(key.length);
    return record(this.keyOf(key), bytes);
  }

  decode(found: StoredRecord): StateRow {
    const key = bytesFrom(found.key, this.range.start.length);
    if (key.length <= MAX_INLINE_KEY_BYTES) return { key, value: bytesFrom(found.value, 0) };
    const keyLength = found.value.readUInt32BE();
    const bytes = bytesFrom(found.value, KEY_LENGTH_BYTES);
    return { key: bytes.subarray(0, keyLength), value: bytes.subarray(keyLength) };
  }
}

/** Reads the rows of a generation in key order: from a snapshot, or else each page from the latest commit. */
export class RowCursor {
  private readonly codec: RowCodec;
  private readonly totals = emptyTotals();
  private next: Buffer | null;

  constructor(
    private readonly file: RecordFile,
    generation: Generation,
    private readonly source: Partial<Snapshot> = {},
  ) {
    this.codec = new RowCodec(generation);
    this.next = this.codec.range.start;
  }

  nextPage(maxBytes: number): { readonly rows: StateRow[]; readonly byteCount: number } | null {
    if (this.next === null) return null;
    const rows: StateRow[] = [];
    let byteCount = 0;
    let next: Buffer | null = null;
    this.file.scan({ ...this.source, start: this.next, end: this.codec.range.end }, (found) => {
      const row = this.codec.decode(found);
      const previous = rows.at(-1);
      if (previous !== undefined && byteCount >= maxBytes && !areOrderedByHash(previous, row)) {
        next = found.key;
        return false;
      }
      rows.push(row);
      byteCount += row.key.length + row.value.length;
      tally(this.totals, found, 1);
      return true;
    });
    this.next = next;
    if (rows.some(hasLongKey)) rows.sort((one, other) => Buffer.compare(one.key, other.key));
    return rows.length === 0 ? null : { rows, byteCount };
  }

  /** Call after the last page. @throws LogStoreError `corrupt` */
  assertTotals(expected: RowTotals): void {
    const { rowCount, checksumSum } = this.totals;
    if (rowCount === expected.rowCount && checksumSum === expected.checksumSum) return;
    throw corruption(this.file.path, `its ${rowCount} rows are not the ${expected.rowCount} rows of the checkpoint`);
  }
}

function hasLongKey({ key }: StateRow): boolean {
  return key.length > MAX_INLINE_KEY_BYTES;
}

/** Such rows must be on one page to be sorted. */
function areOrderedByHash(one: StateRow, other: StateRow): boolean {
  const inlinePart = ({ key }: StateRow): Uint8Array => key.subarray(0, MAX_INLINE_KEY_BYTES);
  return hasLongKey(one) && Buffer.compare(inlinePart(one), inlinePart(other)) === 0;
}
