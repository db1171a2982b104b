import { SHARED_VALUE_BYTES, SMALL_VALUE_BYTES } from '../codec/byte-source.js';
import { isRecord } from './key-history.js';
import { versionsIn, type RevisionLog } from './revision-log.js';
import type { StoredValue } from './stored-value.js';

/** The most bytes of log entries that one byte of value may keep alive. Above this ratio, the values are copied out. */
export const MAX_ENTRY_BYTES_PER_VALUE_BYTE = 8;

/**
 * Prevents values from keeping much larger buffers alive. A medium-sized value is a view of the buffer in which its log
 * entry arrived, and retains all of it, including comparisons, refused commands and other entries. That is cheap while
 * stored values make up enough of the buffer. This class tracks the ratio, and packs the values if they do not.
 */
export class EntryMemory {
  readonly #log: RevisionLog;
  /** The buffer that contained the last entry. */
  #buffer: ArrayBufferLike | null = null;
  /** Total size of the consecutive entries in `#buffer`. */
  #entryBytes = 0;
  /** Total size of the values in `#buffer` that were written from `#firstRevision` on. */
  #valueBytes = 0;
  #firstRevision: number;
  #nextRevision: number;
  /** Total size of the medium-sized values that the current entry has written. */
  #writtenBytes = 0;

  constructor(log: RevisionLog) {
    this.#log = log;
    this.#firstRevision = log.nextRevision;
    this.#nextRevision = log.nextRevision;
  }

  /** Records that a value from the current entry was stored. */
  wrote(value: StoredValue): void {
    if (value.length > SMALL_VALUE_BYTES && value.length <= SHARED_VALUE_BYTES) this.#writtenBytes += value.length;
  }

  /** Called after each entry, with its encoded bytes. */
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
    if (this.#valueBytes > 0 && this.#valueBytes * MAX_ENTRY_BYTES_PER_VALUE_BYTE < this.#entryBytes)
      this.#packValues();
  }

  #packValues(): void {
    for (const slot of this.#log.slots(this.#firstRevision, this.#nextRevision - 1)) {
      for (const version of versionsIn(slot)) if (isRecord(version)) version.pack();
    }
    this.#valueBytes = 0;
    this.#firstRevision = this.#nextRevision;
  }
}
