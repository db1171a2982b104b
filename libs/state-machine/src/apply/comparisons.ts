import type { Comparison } from '../commands.js';
import { assertNever } from '../invariant.js';
import { isSingleKey } from '../mvcc/key-range.js';
import { key, type Key } from '../ids.js';
import type { KeyRecord } from '../mvcc/key-record.js';
import type { KeySpace } from '../mvcc/key-space.js';

type Keys = Pick<KeySpace, 'rangeNow'> & { get(key: Key): KeyRecord | null };

const NO_LEASE = '0000000000000000';

/**
 * Whether the comparison holds for every key in its range. If there is no key, the operand is compared with zero,
 * except that a value comparison fails because no operand can express "no value". Source: etcd applyCompare.
 */
export function holds(keySpace: Keys, comparison: Comparison): boolean {
  const records = recordsIn(keySpace, comparison);
  if (records.length === 0) return comparison.target !== 'value' && matches(comparison, null);
  return records.every((record) => matches(comparison, record));
}

function recordsIn(keySpace: Keys, { range }: Comparison): readonly KeyRecord[] {
  if (!isSingleKey(range) || range.start === '') return keySpace.rangeNow({ range, limit: 0, keysOnly: false }).records;
  const single: Key = key(range.start);
  const record = keySpace.get(single);
  return record === null ? [] : [record];
}

function matches(comparison: Comparison, record: KeyRecord | null): boolean {
  const order = compare(comparison, record);
  switch (comparison.result) {
    case 'equal':
      return order === 0;
    case 'notEqual':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
    default:
      return assertNever(comparison.result);
  }
}

/** Negative, zero or positive if the record's field is less than, equal to or greater than the operand. */
function compare(comparison: Comparison, record: KeyRecord | null): number {
  switch (comparison.target) {
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return (record?.[comparison.target] ?? 0) - comparison.operand;
    case 'lease':
      // Lease ids have 16 hex digits, so string order equals numeric order.
      return compareTexts(record?.leaseId ?? NO_LEASE, comparison.operand ?? NO_LEASE);
    case 'value':
      return record === null ? -1 : compareBytes(record.value, comparison.operand);
    default:
      return assertNever(comparison);
  }
}

const compareTexts = (left: string, right: string): number => (left === right ? 0 : left < right ? -1 : 1);

function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const shared = Math.min(left.length, right.length);
  for (let index = 0; index < shared; index += 1) {
    const difference = (left[index] ?? 0) - (right[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}
