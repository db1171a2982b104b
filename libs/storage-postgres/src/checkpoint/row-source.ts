import { invariant } from '@latchkey/raft';
import { LogStoreError, type StateRow } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { CopiedTuples } from '../connection/statements/copied-tuples.js';
import { copyOut, type Bind } from '../connection/statements/statement-batch.js';
import { checksumOfRow } from './row-totals.js';

/** Describes how to read a state table. Each Postgres tuple holds one or more state rows. */
export type RowTable = {
  readonly name: string;
  readonly columns: string;
  readonly columnCount: number;
  /** The column to sort tuples by. */
  readonly order: string;
  /** An SQL expression for a tuple's size. */
  readonly byteCount: string;
  /** Passes the rows of one tuple to `add`. Returns its `order` column, after which the next fetch continues. */
  readonly read: (tuples: CopiedTuples, add: (key: Buffer, value: Buffer, checksum: number) => void) => Buffer;
};

export type CheckedRow = { readonly row: StateRow; readonly checksum: number };

const FIRST_TUPLES = 512;
/** Limits the tuples that the server scans for one fetch when rows are tiny. */
const MAX_TUPLES = 5_000;
const MIN_TUPLES = 8;
/** The estimated overhead of lengths and checksums, as a fraction of the keys and values of small rows. */
const FRAMING = 0.25;
/** Room for the last tuple of a fetch, which may exceed the byte limit by a page. */
const SPARE_BYTES = 16 * 1024;
const SHOWN_KEY_BYTES = 32;

/** Reads the rows of one state table in key order. Decodes fetched tuples lazily, and verifies each row's checksum. */
export class RowSource {
  private tuples: CopiedTuples | null = null;
  private byteCount = 0;
  private maxBytes = 0;
  private tupleCount = 0;
  private rows: CheckedRow[] = [];
  private position = 0;
  private after: Buffer | null = null;
  private maxTuples = FIRST_TUPLES;
  private isAtEnd = false;

  constructor(
    private readonly client: ClientBase,
    private readonly generation: number,
    private readonly table: RowTable,
  ) {}

  /** Makes the next row available. Returns false if `fetch` must be called first; true also at the end of the table. */
  advance(): boolean {
    return this.position < this.rows.length || this.isAtEnd || this.takeTuple();
  }

  /** Null at the end of the table. */
  get nextKey(): Uint8Array | null {
    return this.rows[this.position]?.row.key ?? null;
  }

  take(): CheckedRow {
    const next = this.rows[this.position];
    invariant(next !== undefined, 'read past the last row');
    this.position += 1;
    return next;
  }

  /** Fetches until a row is available or the table ends. @throws LogStoreError corrupt, naming the row */
  async fetch(maxBytes: number): Promise<void> {
    while (!this.advance()) await this.fetchSome(maxBytes);
  }

  private async fetchSome(maxBytes: number): Promise<void> {
    const place = { generation: this.generation, after: this.after };
    const query = (bind: Bind): string => tuplesQuery(this.table, place, { maxTuples: this.maxTuples, maxBytes }, bind);
    const bytes = await copyOut(this.client, query, Math.ceil(maxBytes * (1 + FRAMING)) + SPARE_BYTES);
    this.tuples = new CopiedTuples(bytes, this.table.name);
    this.byteCount = bytes.length;
    this.maxBytes = maxBytes;
    this.tupleCount = 0;
  }

  /** Decodes the next non-empty tuple. Returns false if another fetch is needed. */
  private takeTuple(): boolean {
    const { tuples } = this;
    if (tuples === null) return false;
    this.rows = [];
    this.position = 0;
    while (this.rows.length === 0) {
      if (!tuples.next(this.table.columnCount)) {
        this.endOfFetched();
        return this.isAtEnd;
      }
      this.tupleCount += 1;
      this.after = this.table.read(tuples, this.add);
    }
    return true;
  }

  private readonly add = (key: Buffer, value: Buffer, checksum: number): void => {
    this.rows.push({ row: checkedRow(key, value, checksum), checksum });
  };

  /** Sizes the next fetch from the average tuple size of this one. One that reached neither limit was the last. */
  private endOfFetched(): void {
    // The server counts the padding of arrays too, which is less than their size.
    this.isAtEnd = this.tupleCount === 0 || (this.tupleCount < this.maxTuples && 2 * this.byteCount < this.maxBytes);
    const fitting = Math.ceil((this.maxBytes * this.tupleCount) / this.byteCount) + 1;
    this.maxTuples = Math.min(MAX_TUPLES, Math.max(MIN_TUPLES, fitting));
    this.tuples = null;
  }
}

/** Selects the tuples that start within `maxBytes`. The first always does, and only the last can exceed the limit. */
function tuplesQuery(
  { name, columns, order, byteCount }: RowTable,
  { generation, after }: { readonly generation: number; readonly after: Buffer | null },
  { maxTuples, maxBytes }: { readonly maxTuples: number; readonly maxBytes: number },
  bind: Bind,
): string {
  const behind = after === null ? '' : `AND ${order} > ${bind(`\\x${after.toString('hex')}`, 'bytea')}`;
  return `
    SELECT ${columns}
    FROM (
      SELECT ${columns}, ${byteCount} AS byte_count, sum(${byteCount}) OVER (ORDER BY ${order} ROWS UNBOUNDED PRECEDING) AS byte_sum
      FROM (SELECT * FROM ${name} WHERE generation = ${bind(generation, 'bigint')} ${behind}
            ORDER BY ${order} LIMIT ${bind(maxTuples, 'bigint')}) AS first
    ) AS summed
    WHERE byte_sum - byte_count < ${maxBytes}
    ORDER BY ${order}`;
}

/** @throws LogStoreError corrupt, naming the row */
export function checkedRow(key: Buffer, value: Buffer, checksum: number): StateRow {
  if (checksumOfRow(key, value) === checksum) return { key, value };
  throw new LogStoreError('corrupt', `the checkpoint is damaged: its row ${nameOf(key)} has a checksum mismatch`);
}

function nameOf(key: Buffer): string {
  return `0x${key.subarray(0, SHOWN_KEY_BYTES).toString('hex')}${key.length > SHOWN_KEY_BYTES ? '…' : ''}`;
}
