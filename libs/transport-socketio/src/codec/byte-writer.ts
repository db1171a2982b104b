import { writeVarint } from '@latchkey/bytes';
import { invariant } from '@latchkey/raft';

/** Writes into a buffer of fixed size; the caller has computed the size, so running over is a bug. */
export class ByteWriter {
  #offset = 0;
  readonly #buffer: Buffer;

  constructor(byteLength: number) {
    this.#buffer = Buffer.allocUnsafe(byteLength);
  }

  writeByte(value: number): void {
    this.#buffer[this.#offset++] = value;
  }

  writeBoolean(value: boolean): void {
    this.writeByte(value ? 1 : 0);
  }

  writeNumber(value: number): void {
    // The message is built only for a bug: this runs several times per log entry.
    if (!Number.isSafeInteger(value) || value < 0) invariant(false, `not a natural number: ${value}`);
    this.#offset = writeVarint(this.#buffer, this.#offset, value);
  }

  writeBytes(bytes: Uint8Array): void {
    this.writeNumber(bytes.length);
    this.writeRaw(bytes);
  }

  /** Without a length in front. */
  writeRaw(bytes: Uint8Array): void {
    this.#buffer.set(bytes, this.#offset);
    this.#offset += bytes.length;
  }

  writeAscii(text: string): void {
    this.writeNumber(text.length);
    this.#offset += this.#buffer.write(text, this.#offset, 'latin1');
  }

  /** What was written. */
  finish(): Buffer {
    // Writes past the end of a typed array are ignored silently, so the offset is the witness.
    invariant(this.#offset <= this.#buffer.length, 'a message grew over its computed size');
    return this.#offset === this.#buffer.length ? this.#buffer : this.#buffer.subarray(0, this.#offset);
  }
}
