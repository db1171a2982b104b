import { SHARED_VALUE_BYTES, SMALL_VALUE_BYTES } from '../codec/byte-source.js';
import { isRecord } from './key-history.js';
import { versionsIn, type RevisionLog } from './revision-log.js';
import type { StoredValue } from './stored-value.js';

/** Of entries, for each byte of the values that keep them in memory. More are not worth it: the values get memory of their own. */
export const MAX_ENTRY_BYTES_PER_VALUE_BYTE = 8;

/**
 * Values of middle size are views of the memory in which their entry came, and keep all of it: also what was compared or
 * refused, and other entries that came with it. That is cheap as long as most of it is values, which costs one sum to know. Where it is
 * not, they are packed.
 */
export class EntryMemory {
  readonly #log: RevisionLog;
  /** Where the last entry lay. */
  #buffer: ArrayBufferLike | null = null;
  /** Of the entries one after the other that lay there. */
  #entryBytes = 0;
  /** Of the values in there that were written from `#firstRevision` on. */
  #valueBytes = 0;
  #firstRevision: number;
  #nextRevision: number;
  /** Of the entry that is being applied. */
  #writtenBytes = 0;

  constructor(log: RevisionLog) {
    this.#log = log;
    this.#firstRevision = log.nextRevision;
    this.#nextRevision = log.nextRevision;
  }

  /** A value was written that came with the entry. */
  wrote(value: StoredValue): void {
    if (value.length > SMALL_VALUE_BYTES && value.length <= SHARED_VALUE_BYTES) this.#writtenBytes += value.length;
  }

  /** An entry was applied that lay in these bytes. */
  applied({ buffer, byteLength }: Uint8Array): void {
    if (buffer !== this.#buffer) {
      this.#buffer = buffer;
      this.#entryBytes = 0;
      this.#valueBytes = 0;
      this.#firstRevision = this.#nextRevision;
    }
    this.#entryBytes += byteLength;
    this.#valueBytes += this.#writtenBytes;
    this.#writtenBytes = 0;
    this.#nextRevision = this.#log.nextRevision;
    if (this.#valueBytes > 0 && this.#valueBytes * MAX_ENTRY_BYTES_PER_VALUE_BYTE < this.#entryBytes) this.#release();
  }

  #release(): void {
    for (const slot of this.#log.slots(this.#firstRevision, this.#nextRevision - 1)) {
      for (const version of versionsIn(slot)) if (isRecord(version)) version.settle();
    }
    this.#valueBytes = 0;
    this.#firstRevision = this.#nextRevision;
  }
}
