/**
 * The in-memory form of a value. A store may hold millions of them for years, so their size matters.
 * - A new value stays the array that was decoded. It may share a buffer with its neighbours, and keeps all of it alive.
 * - A long-lived value is packed into a string, two bytes per character. 256 bytes then take 282 bytes of memory,
 *   compared with 660 for an array with its own buffer.
 *
 * Packing is deferred because it costs more than the rest of a small put, and most versions are short-lived.
 */
export type StoredValue = string | Uint8Array;

/** A longer value gets its own array instead of being packed, because the overhead is negligible at that size. */
export const MAX_PACKED_BYTES = 4_096;
/** A packed string starts with one character: 1 if the length is odd, else 0. Byte pairs follow, low byte first. */
export const PREFIX_CHARACTERS = 1;
const NO_BYTES = new Uint8Array(0);
export const NO_VALUE: StoredValue = '';
/** Copying a value here and reading it in pairs is cheaper than reading each byte. */
const staged = new Uint8Array(2 * MAX_PACKED_BYTES);
const stagedPairs = new DataView(staged.buffer);

/** Copies the bytes from `start` (below `MAX_PACKED_BYTES`) on into the compact form for long-lived values. */
export function packValue(bytes: Uint8Array, start = 0): StoredValue {
  const length = bytes.length - start;
  if (length === 0) return NO_VALUE;
  // Not `bytes.slice`: that of a Node Buffer is a view, and would keep the whole of it in memory.
  if (length > MAX_PACKED_BYTES) return new Uint8Array(start === 0 ? bytes : bytes.subarray(start));
  const codes = codesOfLength(PREFIX_CHARACTERS + ((length + 1) >>> 1));
  codes[0] = length & 1;
  staged.set(bytes);
  staged[bytes.length] = 0;
  for (let code = PREFIX_CHARACTERS, at = start; code < codes.length; code += 1, at += 2)
    codes[code] = stagedPairs.getUint16(at, true);
  return String.fromCharCode(...codes);
}

export function lengthOfValue(value: StoredValue): number {
  if (typeof value !== 'string') return value.length;
  return value.length === 0 ? 0 : (value.length - PREFIX_CHARACTERS) * 2 - value.charCodeAt(0);
}

/** Returns the value's bytes. A value that is not packed is returned without a copy. */
export function readValue(value: StoredValue): Uint8Array {
  if (typeof value !== 'string') return value;
  if (value.length === 0) return NO_BYTES;
  const bytes = new Uint8Array(lengthOfValue(value));
  unpack(value, bytes, 0);
  return bytes;
}

/** Writes the bytes into `target`, which has room for them from `start` on. */
export function copyValue(value: StoredValue, target: Uint8Array, start: number): void {
  if (typeof value === 'string') unpack(value, target, start);
  else target.set(value, start);
}

/** Compares two results of `packValue`. Equal bytes always pack to the same form, so nothing is unpacked. */
export function isSameValue(left: StoredValue, right: StoredValue): boolean {
  if (typeof left === 'string' || typeof right === 'string') return left === right;
  return left.length === right.length && left.every((byte, index) => byte === right[index]);
}

function unpack(packed: string, target: Uint8Array, start: number): void {
  const end = start + lengthOfValue(packed);
  for (let code = PREFIX_CHARACTERS, at = start; at < end; code += 1, at += 2) {
    const pair = packed.charCodeAt(code);
    target[at] = pair;
    if (at + 1 < end) target[at + 1] = pair >>> 8;
  }
}

/**
 * One scratch array per length. Building a string from an array of known length costs half as much as appending. The
 * arrays take 17 MB in total if every length occurs.
 */
const scratch: number[][] = [];

const codesOfLength = (length: number): number[] => (scratch[length] ??= Array.from({ length }, () => 0));
