import { SHARED_VALUE_BYTES, SMALL_VALUE_BYTES, WINDOW_BYTES } from './byte-source.js';

const NO_BYTES = new Uint8Array(0);

/**
 * Allocates byte arrays. Consecutive medium-sized arrays share one buffer (a window), as in `ByteSource.bytes`, because
 * an ArrayBuffer for each would cost more than its contents. A retained array keeps at most one window alive.
 */
export class BytePool {
  #window = NO_BYTES;
  #used = 0;

  /** Returns a zero-filled array. */
  take(size: number): Uint8Array {
    if (size <= SMALL_VALUE_BYTES || size > SHARED_VALUE_BYTES) return size === 0 ? NO_BYTES : new Uint8Array(size);
    if (this.#used + size > this.#window.length) {
      this.#window = new Uint8Array(WINDOW_BYTES);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#window.buffer, this.#used, size);
    this.#used += size;
    return bytes;
  }
}
