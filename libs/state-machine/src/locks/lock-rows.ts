import { checkRows } from '../rows/corrupt-state-rows.js';
import { LOCK_MODES, type LockTerms } from './command-types.js';
import { MAX_LEASE_TTL_MS, MIN_LEASE_TTL_MS } from '../limits.js';

export const NUMBER_BYTES = 8;
const TWO_POW_32 = 2 ** 32;

/** A row value that begins with 8-byte numbers, which the SQL views read by offset, and has room for more bytes. */
export function numbersValue(numbers: readonly number[], extraBytes: number = 0): Uint8Array {
  const value = new Uint8Array(numbers.length * NUMBER_BYTES + extraBytes);
  const view = new DataView(value.buffer);
  numbers.forEach((number, index) => {
    view.setUint32(index * NUMBER_BYTES, Math.floor(number / TWO_POW_32));
    view.setUint32(index * NUMBER_BYTES + 4, number >>> 0);
  });
  return value;
}

/** @throws CorruptStateRows */
export function numberAt(value: Uint8Array, index: number): number {
  const end = (index + 1) * NUMBER_BYTES;
  let number = 0;
  for (let offset = end - NUMBER_BYTES; offset < end; offset += 1) number = number * 256 + (value[offset] ?? 0);
  checkRows(end <= value.length && Number.isSafeInteger(number), 'a lock row is truncated or holds an invalid number');
  return number;
}

type Kind = Pick<LockTerms, 'mode' | 'ttlMs'>;

/** A timed lock is always exclusive, so its TTL takes the place of the mode. Every TTL is above every mode's number. */
export const numberOfKind = ({ mode, ttlMs }: Kind): number => ttlMs ?? LOCK_MODES.indexOf(mode);

/** @throws CorruptStateRows */
export function kindAt(value: Uint8Array, index: number): Kind {
  const number = numberAt(value, index);
  if (number >= MIN_LEASE_TTL_MS && number <= MAX_LEASE_TTL_MS) return { mode: 'exclusive', ttlMs: number };
  const mode = LOCK_MODES[number];
  checkRows(mode !== undefined, 'a lock row has an unknown mode');
  return { mode };
}
