import { ByteReader } from '@latchkey/bytes';
import { LEASE_ID_BYTES } from './byte-sink.js';
import { isLeaseId, type LeaseId } from '../ids.js';

const TWO_POW_32 = 2 ** 32;
/** V8 stores a typed array up to this size on the heap. A larger one needs a separately allocated buffer. */
export const SMALL_VALUE_BYTES = 64;
/** Medium-sized values, up to this size, share a buffer with neighbouring data and keep all of it alive. */
export const SHARED_VALUE_BYTES = 4_096;
/** Medium-sized values are views of an input buffer up to this size. From a larger one, windows are copied out. */
export const KEPT_BUFFER_BYTES = 256 * 1_024;
const MIN_SHARE_OF_BUFFER = 0.99;
export const WINDOW_BYTES = 16_384;
const NO_BYTES = new Uint8Array(0);

/** The bytes are not a valid encoding of a batch, outcome or row. `apply` turns this into the refusal MALFORMED. */
export class MalformedCommandBatch extends Error {
  override readonly name = 'MalformedCommandBatch';
}

/** A sequential decoder. Throws MalformedCommandBatch for invalid or non-canonical input. */
export class ByteSource extends ByteReader {
  /** A copy of the batch from `#windowStart` on. */
  #window = NO_BYTES;
  #windowStart = 0;
  /** The last small value decoded, reused if it repeats. The lock commands of a batch usually have one owner. */
  #lastSmallValue = NO_BYTES;
  #lastSmallValueStart = 0;

  constructor(bytes: Uint8Array) {
    // Convert to a plain Uint8Array: `slice` of a Node Buffer is a view, and would keep the whole entry alive.
    super(bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  }

  protected malformed(problem: string): Error {
    return new MalformedCommandBatch(problem);
  }

  /** Moves forward or back to where `remaining` bytes are left. */
  seekFromEnd(remaining: number): void {
    this.position = this.input.length - remaining;
    this.#window = NO_BYTES;
    this.#windowStart = 0;
  }

  uint16(): number {
    return (this.byte() << 8) | this.byte();
  }

  uint32(): number {
    return uint32At(this.input, this.skip(4));
  }

  uint64(): number {
    return uint64At(this.input, this.skip(8));
  }

  leaseId(): LeaseId {
    return leaseIdAt(this.input, this.skip(LEASE_ID_BYTES));
  }

  text({ minLength, maxLength }: { readonly minLength: number; readonly maxLength: number }): string {
    const length = this.varint();
    if (length < minLength || length > maxLength) {
      throw new MalformedCommandBatch(`a text of ${length} bytes, not ${minLength} to ${maxLength}`);
    }
    return textAt(this.input, this.skip(length), length);
  }

  /**
   * Reads a length-prefixed value. Returns a view of the input, unless that would keep too much memory alive. In that
   * case it copies the value, alone or in a window that neighbouring values share.
   */
  bytes(): Uint8Array {
    const length = this.varint();
    const start = this.skip(length);
    if (length === 0) return NO_BYTES;
    if (length <= SMALL_VALUE_BYTES) return this.#smallValue(start, length);
    const { buffer, byteOffset } = this.input;
    if (length > SHARED_VALUE_BYTES) {
      // A value that fills its entry's buffer would otherwise be in memory twice, for as long as the log has the entry.
      const fillsBuffer = length >= buffer.byteLength * MIN_SHARE_OF_BUFFER;
      return fillsBuffer ? new Uint8Array(buffer, byteOffset + start, length) : this.input.slice(start, start + length);
    }
    if (buffer.byteLength <= KEPT_BUFFER_BYTES) return new Uint8Array(buffer, byteOffset + start, length);
    if (start + length > this.#windowStart + this.#window.length) {
      this.#window = this.input.slice(start, start + WINDOW_BYTES);
      this.#windowStart = start;
    }
    return new Uint8Array(this.#window.buffer, start - this.#windowStart, length);
  }

  #smallValue(start: number, length: number): Uint8Array {
    if (length !== this.#lastSmallValue.length || !this.#repeats(this.#lastSmallValueStart, length)) {
      this.#lastSmallValue = this.input.slice(start, start + length);
      this.#lastSmallValueStart = start;
    }
    return this.#lastSmallValue;
  }

  /** Whether the last `length` bytes read equal those at offset `earlier`. */
  #repeats(earlier: number, length: number): boolean {
    const start = this.position - length;
    for (let index = 0; index < length; index += 1) {
      if (this.input[earlier + index] !== this.input[start + index]) return false;
    }
    return true;
  }
}

/** Reads four big-endian bytes. For this function and the next three, the caller checks the bounds. */
export const uint32At = (bytes: Uint8Array, index: number): number =>
  (((bytes[index] ?? 0) << 24) |
    ((bytes[index + 1] ?? 0) << 16) |
    ((bytes[index + 2] ?? 0) << 8) |
    (bytes[index + 3] ?? 0)) >>>
  0;

/** See `ByteWriter.uint64`. @throws MalformedCommandBatch above 2^53 - 1 */
export function uint64At(bytes: Uint8Array, index: number): number {
  const value = uint32At(bytes, index) * TWO_POW_32 + uint32At(bytes, index + 4);
  if (value > Number.MAX_SAFE_INTEGER) throw new MalformedCommandBatch('a number above 2^53');
  return value;
}

const LEASE_SLOT_BITS = 12;
/** Recently decoded lease ids. The same string need not be built, hashed and compared again for each lookup. */
const recentLeaseIds = Array.from({ length: 2 ** LEASE_SLOT_BITS }, (): RecentLeaseId | null => null);

type RecentLeaseId = { readonly high: number; readonly low: number; readonly id: LeaseId };

/** @throws MalformedCommandBatch when the eight bytes are not a valid lease id */
export function leaseIdAt(bytes: Uint8Array, start: number): LeaseId {
  const high = uint32At(bytes, start) | 0;
  const low = uint32At(bytes, start + 4) | 0;
  const slot = Math.imul(high ^ low, 0x9e3779b1) >>> (32 - LEASE_SLOT_BITS);
  const recent = recentLeaseIds[slot];
  if (recent?.high === high && recent.low === low) return recent.id;
  const digits = digitsOfLength(LEASE_ID_BYTES * 2);
  for (let index = 0; index < LEASE_ID_BYTES; index += 1) {
    const byte = bytes[start + index] ?? 0;
    digits[index * 2] = hexCode(byte >>> 4);
    digits[index * 2 + 1] = hexCode(byte & 15);
  }
  const id = String.fromCharCode(...digits);
  if (!isLeaseId(id)) throw new MalformedCommandBatch(`not a lease id: ${id}`);
  recentLeaseIds[slot] = { high, low, id };
  return id;
}

/** One character per byte. */
export function textAt(bytes: Uint8Array, start: number, length: number): string {
  const codes = digitsOfLength(length);
  for (let index = 0; index < length; index += 1) codes[index] = bytes[start + index] ?? 0;
  return String.fromCharCode(...codes);
}

/** One scratch array per length. Building a string from an array of known length costs half as much as appending. */
const scratch: number[][] = [];

function digitsOfLength(length: number): number[] {
  let codes = scratch[length];
  if (codes === undefined) {
    codes = Array.from({ length }, () => 0);
    scratch[length] = codes;
  }
  return codes;
}

const hexCode = (digit: number): number => (digit < 10 ? digit + 48 : digit + 87);
