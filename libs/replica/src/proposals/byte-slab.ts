/**
 * Bytes of one slab. An allocator maps memory of this size by itself, and returns it when it is freed; smaller blocks leave holes in its heap.
 * Larger requests, above half of it, get memory of their own.
 */
const SLAB_BYTES = 256 * 1024;
const LARGEST_SHARED_BYTES = SLAB_BYTES / 2;

/**
 * Allocates small byte arrays as views of a larger slab: a separate ArrayBuffer costs microseconds, a view a fraction
 * of one. A slab is retained as long as any of its views. They become neighbouring log entries, so they are freed at
 * about the same time.
 */
export class ByteSlab {
  private slab = new Uint8Array(0);
  private used = 0;

  /** Returns zero-filled bytes: no part of a slab is ever reused. */
  allocate(byteCount: number): Uint8Array {
    if (byteCount > LARGEST_SHARED_BYTES) return new Uint8Array(byteCount);
    if (this.used + byteCount > this.slab.byteLength) {
      this.slab = new Uint8Array(SLAB_BYTES);
      this.used = 0;
    }
    const part = this.slab.subarray(this.used, this.used + byteCount);
    this.used += byteCount;
    return part;
  }

  /** For bytes that will stay: a copy in the slab, or the same bytes if they are large. */
  keep(bytes: Uint8Array): Uint8Array {
    if (bytes.byteLength > LARGEST_SHARED_BYTES) return bytes;
    const copy = this.allocate(bytes.byteLength);
    copy.set(bytes);
    return copy;
  }
}
