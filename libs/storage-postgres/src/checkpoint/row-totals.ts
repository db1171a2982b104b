import { crc32 } from 'node:zlib';

/**
 * An order-independent summary of a set of rows. A missing, extra or stale row changes the totals, while an altered row
 * fails its own checksum. Each write updates the totals incrementally, using the checksums that the database returns
 * for the rows it replaced.
 */
export type RowTotals = {
  readonly count: number;
  /** The sum of the rows' checksums, modulo `SUM_LIMIT`. */
  readonly sum: number;
};

export const NO_ROWS: RowTotals = { count: 0, sum: 0 };

/** Far above the sum of one page, and small enough that adding two sums stays exact. */
export const SUM_LIMIT = 2 ** 48;
/** Odd, with its bits well mixed: makes small lengths differ in many bits. */
const SPREAD = 0x9e3779b1;

/** Also covers the key's length, to detect bytes that move between key and value. */
export function checksumOfRow(key: Uint8Array, value: Uint8Array): number {
  // For some empty arrays, zlib returns 0 instead of the checksum that it was given.
  const checksum = value.byteLength === 0 ? crc32(key) : crc32(value, crc32(key));
  return (checksum ^ Math.imul(key.byteLength, SPREAD)) >>> 0;
}

export function totalsOf(checksums: readonly number[]): RowTotals {
  return { count: checksums.length, sum: checksums.reduce((sum, checksum) => sum + checksum, 0) % SUM_LIMIT };
}

export function plus(one: RowTotals, other: RowTotals): RowTotals {
  return { count: one.count + other.count, sum: (one.sum + other.sum) % SUM_LIMIT };
}

export function minus(one: RowTotals, other: RowTotals): RowTotals {
  return { count: one.count - other.count, sum: (one.sum - (other.sum % SUM_LIMIT) + SUM_LIMIT) % SUM_LIMIT };
}

export function isSame(one: RowTotals, other: RowTotals): boolean {
  return one.count === other.count && one.sum === other.sum;
}
