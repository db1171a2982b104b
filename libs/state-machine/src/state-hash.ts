import type { KeyEvent } from './events.js';
import { contentOf } from './mvcc/stored-record.js';
import { lengthOfValue, PREFIX_CHARACTERS, type StoredValue } from './mvcc/stored-value.js';

const EVEN_FACTOR = 0x9e3779b1;
const ODD_FACTOR = 0x85ebca6b;
const FOLD_FACTOR = 0xc2b2ae35;
const TWO_POW_32 = 2 ** 32;

export type HashLanes = { readonly even: number; readonly odd: number };

/** Copying a short value here is cheaper than making a view of it, or reading it byte by byte. */
const staged = new Uint8Array(4_096);
const stagedView = new DataView(staged.buffer);

const FIRST_LANES: HashLanes = { even: 0x243f6a88, odd: 0x85a308d3 };

/**
 * Rolling hash of everything that was applied, in two 32-bit lanes. It is equal on nodes that applied the same entries,
 * so comparing it detects divergence cheaply (FAILURE-MODES 34). It is not cryptographic.
 */
export class StateHash {
  #even: number;
  #odd: number;

  /** @param lanes the saved state of a hash to resume */
  constructor(lanes: HashLanes = FIRST_LANES) {
    this.#even = lanes.even;
    this.#odd = lanes.odd;
  }

  /** The complete state of the hash, as two unsigned 32-bit integers. */
  get lanes(): HashLanes {
    return { even: this.#even >>> 0, odd: this.#odd >>> 0 };
  }

  mixWord(word: number): void {
    const even = Math.imul(this.#even ^ word, EVEN_FACTOR);
    const odd = Math.imul(this.#odd + word, ODD_FACTOR);
    this.#even = (even << 13) | (even >>> 19);
    this.#odd = ((odd << 15) | (odd >>> 17)) ^ even;
  }

  /** Mixes in an integer from 0 to 2^53. */
  mixNumber(value: number): void {
    this.mixWord(value | 0);
    if (value >= TWO_POW_32) this.mixWord(Math.floor(value / TWO_POW_32));
  }

  /** Mixes in the length, and then four characters at a time. */
  mixText(text: string): void {
    const { length } = text;
    this.mixWord(length);
    let at = 0;
    for (; at + 4 <= length; at += 4)
      this.mixWord(
        (text.charCodeAt(at) << 24) ^
          (text.charCodeAt(at + 1) << 16) ^
          (text.charCodeAt(at + 2) << 8) ^
          text.charCodeAt(at + 3),
      );
    if (at === length) return;
    let word = 0;
    for (; at < length; at += 1) word = (word << 8) ^ text.charCodeAt(at);
    this.mixWord(word);
  }

  /** Consumes eight bytes per iteration, four per lane, so that the CPU can run the two multiplications in parallel. */
  mixBytes(bytes: Uint8Array): void {
    let even = this.#even;
    let odd = this.#odd;
    const view = viewOf(bytes);
    const wholeLength = bytes.length & ~7;
    for (let index = 0; index < wholeLength; index += 8) {
      even = Math.imul(even ^ view.getInt32(index, true), EVEN_FACTOR);
      even = (even << 13) | (even >>> 19);
      odd = Math.imul(odd ^ view.getInt32(index + 4, true), ODD_FACTOR);
      odd = (odd << 15) | (odd >>> 17);
    }
    this.#fold(even, odd);
    for (let index = wholeLength; index < bytes.length; index += 1) this.mixWord(bytes[index] ?? 0);
    this.mixWord(bytes.length);
  }

  /** Equivalent to `mixBytes` on the value's bytes, but does not unpack a packed value. */
  #mixValue(value: StoredValue): void {
    if (typeof value !== 'string') return this.mixBytes(value);
    const length = lengthOfValue(value);
    let even = this.#even;
    let odd = this.#odd;
    let code = PREFIX_CHARACTERS;
    for (let steps = length >>> 3; steps > 0; steps -= 1, code += 4) {
      even = Math.imul(even ^ (value.charCodeAt(code) | (value.charCodeAt(code + 1) << 16)), EVEN_FACTOR);
      even = (even << 13) | (even >>> 19);
      odd = Math.imul(odd ^ (value.charCodeAt(code + 2) | (value.charCodeAt(code + 3) << 16)), ODD_FACTOR);
      odd = (odd << 15) | (odd >>> 17);
    }
    this.#fold(even, odd);
    for (let rest = length & 7; rest > 0; rest -= 2, code += 1) {
      const pair = value.charCodeAt(code);
      this.mixWord(pair & 0xff);
      if (rest > 1) this.mixWord(pair >>> 8);
    }
    this.mixWord(length);
  }

  #fold(even: number, odd: number): void {
    this.#even = even ^ Math.imul(odd, FOLD_FACTOR);
    this.#odd = odd ^ Math.imul(this.#even, FOLD_FACTOR);
  }

  mixEvent(event: KeyEvent): void {
    if (event.type === 'delete') {
      this.mixWord(1);
      this.mixText(event.key);
      this.mixNumber(event.modRevision);
      return;
    }
    const { record } = event;
    this.mixWord(2);
    this.mixText(record.key);
    this.#mixValue(contentOf(record));
    this.mixNumber(record.createRevision);
    this.mixNumber(record.modRevision);
    this.mixNumber(record.version);
    this.mixNumber(record.updatedAtMs);
    this.mixText(record.leaseId ?? '');
  }

  /** 16 hex digits. */
  digest(): string {
    const even = avalanche(this.#even ^ Math.imul(this.#odd, FOLD_FACTOR));
    const odd = avalanche(this.#odd ^ Math.imul(even, FOLD_FACTOR));
    return hex(even) + hex(odd);
  }
}

/** Valid until the next call. */
function viewOf(bytes: Uint8Array): DataView {
  if (bytes.length > staged.length) return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  staged.set(bytes);
  return stagedView;
}

function avalanche(word: number): number {
  let mixed = Math.imul(word ^ (word >>> 16), ODD_FACTOR);
  mixed = Math.imul(mixed ^ (mixed >>> 13), FOLD_FACTOR);
  return mixed ^ (mixed >>> 16);
}

const hex = (word: number): string => (word >>> 0).toString(16).padStart(8, '0');
