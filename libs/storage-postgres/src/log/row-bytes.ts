/** More than a row usually has (`MAX_ROW_BYTES`). */
export const MAX_KEPT_ROW_BYTES = 512 * 1024;

/**
 * A reusable buffer for encoding the rows of one write. The rows are copied into the statement, so the next write can
 * overwrite them. `StatementBytes` explains why buffers are reused.
 */
export class RowBytes {
  private kept = Buffer.alloc(0);
  private used = 0;

  /** Starts a new write, which invalidates the buffers that `take` has returned. */
  begin(): void {
    this.used = 0;
  }

  take(size: number): Buffer {
    if (this.used === 0 && size > this.kept.length && size <= MAX_KEPT_ROW_BYTES) {
      this.kept = Buffer.allocUnsafeSlow(Math.min(MAX_KEPT_ROW_BYTES, 2 * size));
    }
    if (size > this.kept.length - this.used) return Buffer.allocUnsafe(size);
    this.used += size;
    return this.kept.subarray(this.used - size, this.used);
  }
}
