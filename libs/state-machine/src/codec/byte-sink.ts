import { varintSize, writeVarint } from '@latchkey/bytes';
import type { LeaseId } from '../ids.js';
import { invariant, StateInvariantViolation } from '../invariant.js';
import { copyValue, lengthOfValue, type StoredValue } from '../mvcc/stored-value.js';

export const LEASE_ID_BYTES = 8;
const TWO_POW_32 = 2 ** 32;

/** The output of an encoder. An encoder runs twice: on a `ByteCounter` to get the size, then on a `ByteWriter`. */
export interface ByteSink {
  byte(value: number): void;
  /** A whole number from 0 to 2^53 - 1. */
  varint(value: number): void;
  leaseId(leaseId: LeaseId): void;
  /** Length, then one byte per character. */
  text(text: string): void;
  /** Length, then the bytes. */
  bytes(bytes: Uint8Array): void;
}

export class ByteCounter implements ByteSink {
  #size = 0;

  get size(): number {
    return this.#size;
  }

  byte(): void {
    this.#size += 1;
  }

  varint(value: number): void {
    if (!isNatural(value)) throwInvalidNumber(value);
    this.#size += varintSize(value);
  }

  leaseId(): void {
    this.#size += LEASE_ID_BYTES;
  }

  text(text: string): void {
    this.#size += varintSize(text.length) + text.length;
  }

  bytes(bytes: Uint8Array): void {
    this.#size += varintSize(bytes.length) + bytes.length;
  }
}

export class ByteWriter implements ByteSink {
  readonly #target: Uint8Array;
  #position: number;

  /** @param target the exact size of the encoding, or an array to write into from `position` on */
  constructor(target: number | Uint8Array, position: number = 0) {
    this.#position = position;
    this.#target = typeof target === 'number' ? new Uint8Array(target) : target;
  }

  /** @throws StateInvariantViolation if the bytes written do not fill the target exactly */
  finish(): Uint8Array {
    invariant(this.#position === this.#target.length, 'an encoding has the size that was counted');
    return this.#target;
  }

  byte(value: number): void {
    this.#target[this.#position] = value;
    this.#position += 1;
  }

  varint(value: number): void {
    this.#position = writeVarint(this.#target, this.#position, value);
  }

  leaseId(leaseId: LeaseId): void {
    for (let index = 0; index < leaseId.length; index += 2) {
      this.byte((hexDigit(leaseId.charCodeAt(index)) << 4) | hexDigit(leaseId.charCodeAt(index + 1)));
    }
  }

  uint16(value: number): void {
    this.byte((value >>> 8) & 0xff);
    this.byte(value & 0xff);
  }

  uint32(value: number): void {
    this.uint16(value >>> 16);
    this.uint16(value & 0xffff);
  }

  /** Writes an integer from 0 to 2^53 - 1 as eight big-endian bytes, so that byte order equals numeric order. */
  uint64(value: number): void {
    if (!isNatural(value)) throwInvalidNumber(value);
    this.uint32(Math.floor(value / TWO_POW_32));
    this.uint32(value % TWO_POW_32);
  }

  text(text: string): void {
    this.varint(text.length);
    this.restText(text);
  }

  /** Writes one byte per character, without a length prefix. */
  restText(text: string): void {
    let seen = 0;
    for (let index = 0; index < text.length; index += 1) {
      const code = text.charCodeAt(index);
      seen |= code;
      this.#target[this.#position + index] = code;
    }
    // Not `invariant`, which would build the message for every valid string too.
    if (seen > 0xff) {
      throw new StateInvariantViolation(`a text of bytes holds a character above 255: ${JSON.stringify(text)}`);
    }
    this.#position += text.length;
  }

  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.rest(bytes);
  }

  /** Writes the bytes without a length prefix. */
  rest(bytes: Uint8Array): void {
    this.#target.set(bytes, this.#position);
    this.#position += bytes.length;
  }

  /** Writes the bytes of a stored value without a length prefix. */
  restValue(value: StoredValue): void {
    copyValue(value, this.#target, this.#position);
    this.#position += lengthOfValue(value);
  }
}

const isNatural = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;

/** Used instead of `invariant`, which would build the message for every valid number too. */
function throwInvalidNumber(value: number): never {
  throw new StateInvariantViolation(`not a whole number from 0 to 2^53: ${value}`);
}

/** Converts the character code of a lower-case hex digit to its value. */
const hexDigit = (code: number): number => (code <= 57 ? code - 48 : code - 87);
