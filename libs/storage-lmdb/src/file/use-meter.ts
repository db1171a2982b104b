export const RELEASE_AFTER_BYTES = 8 * 1024 * 1024;
export const RELEASE_DELAY_MS = 1_000;

/** Counts the bytes that a file has read and written, and from a few MiB on asks for its memory to be released after each use. */
export class UseMeter {
  private timer: NodeJS.Timeout | null = null;
  private byteCount = 0;

  /** @param release returns false if the file is busy */
  constructor(private readonly release: () => boolean) {}

  add(byteCount: number): void {
    this.byteCount += byteCount;
    if (this.byteCount < RELEASE_AFTER_BYTES || this.timer !== null) return;
    this.timer = setInterval(() => this.release() && this.cancel(), RELEASE_DELAY_MS).unref();
  }

  cancel(): void {
    if (this.timer !== null) clearInterval(this.timer);
    this.timer = null;
  }
}
