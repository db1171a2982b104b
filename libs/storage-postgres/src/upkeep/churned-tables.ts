import { STATE_PAGES, STATE_ROWS } from '../checkpoint/row-tables.js';
import { CHECKPOINT_TABLE, SEGMENT_TABLES, STORE_TABLE } from '../schema-names.js';

/** A table in which writes leave old rows. */
export type ChurnedTable = {
  readonly name: string;
  /** An SQL expression for the size of a row's data. */
  readonly byteCount: string;
  /** An SQL condition for the rows of a log segment that wait for its truncation. */
  readonly garbage?: string;
  /** A table with more data is never rewritten. */
  readonly maxRewriteBytes: number;
  /** Limits each statement that runs while the table is locked. */
  readonly maxLockMs: number;
};

export const MIB = 1024 * 1024;

const BLOCKS_WRITES = { maxRewriteBytes: 8 * MIB, maxLockMs: 500 };
const BLOCKS_CHECKPOINTS = { maxRewriteBytes: 64 * MIB, maxLockMs: 3_000 };

export const CHURNED_TABLES: readonly ChurnedTable[] = [
  ...[STORE_TABLE, CHECKPOINT_TABLE].map((name) => ({ name, byteCount: '0', ...BLOCKS_WRITES })),
  ...[STATE_ROWS, STATE_PAGES].map(({ name, byteCount }) => ({ name, byteCount, ...BLOCKS_CHECKPOINTS })),
  ...SEGMENT_TABLES.map((name) => ({
    name,
    byteCount: 'octet_length(bytes)',
    garbage: `first_index <= (SELECT cut_index FROM ${CHECKPOINT_TABLE})`,
    ...BLOCKS_WRITES,
  })),
];
