import type { WireComparison, WireOperation } from '@latchkey/contracts';
import { compare } from '../kv/comparison.js';
import { operation, type PutOptions } from '../kv/operation.js';
import { toText } from '../kv/text-codec.js';
import type { HeldEntry } from '../locks/held-entry.js';

export const putJson = (key: string, value: unknown, options?: PutOptions): WireOperation =>
  operation.put(key, JSON.stringify(value), options);

/** Reads a record that the SDK wrote. One that has been overwritten with other text counts as missing. */
export function jsonOf<Value>(record: { readonly value: Uint8Array } | null | undefined): Value | null {
  if (record === null || record === undefined) return null;
  try {
    return JSON.parse(toText(record.value));
  } catch {
    return null;
  }
}

export const keyOfEntry = ({ parts: { name, lease, kind } }: HeldEntry): string =>
  `locks/${name}/${lease.id}${kind?.caller === undefined ? '' : `.${kind.caller}`}`;

/** Conditions that make a transaction fail once the hold has ended on the cluster. */
export function whileHeld(entry: HeldEntry): readonly WireComparison[] {
  const key = compare(keyOfEntry(entry));
  return [key.createRevision.equals(entry.fencingToken), key.lease.equals(entry.parts.lease.id)];
}
