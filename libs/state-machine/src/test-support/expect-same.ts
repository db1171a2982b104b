import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { StoredRecord } from '../mvcc/stored-record.js';

/** Asserts deep equality: fast if equal, and with a diff if not. Ignores whether a record's value is packed. */
export function expectSame(actual: unknown, expected: unknown): void {
  if (isDeepStrictEqual(actual, expected)) return;
  const [left, right] = [withPlainRecords(actual), withPlainRecords(expected)];
  if (!isDeepStrictEqual(left, right)) expect(left).toEqual(right);
}

/** Replaces each `StoredRecord` with a plain object, because nodes differ in which values they have packed. */
export function withPlainRecords<Readable>(of: Readable): Readable {
  return plain(of) as Readable; // the public fields are the same
}

function plain(of: unknown): unknown {
  if (of instanceof StoredRecord) {
    const { key, value, createRevision, modRevision, version, leaseId, updatedAtMs } = of;
    return { key, value, createRevision, modRevision, version, leaseId, updatedAtMs };
  }
  if (Array.isArray(of)) return of.map(plain);
  if (typeof of !== 'object' || of === null || Object.getPrototypeOf(of) !== Object.prototype) return of;
  return Object.fromEntries(Object.entries(of).map(([name, each]) => [name, plain(each)]));
}
