import { closeSync, existsSync, fstatSync, openSync, renameSync, writeSync } from 'node:fs';

/** The size at which a node's log is rotated. One older file is kept. */
export const MAX_LOG_BYTES = 16 * 1024 * 1024;

/** An append-only file that is rotated to `<path>.1` when it reaches a size limit. */
export class BoundedLog {
  readonly #path: string;
  readonly #maxBytes: number;
  #descriptor: number | null;
  #bytes: number;

  constructor(path: string, maxBytes: number = MAX_LOG_BYTES) {
    this.#path = path;
    this.#maxBytes = maxBytes;
    this.#descriptor = openSync(path, 'a', 0o600);
    this.#bytes = fstatSync(this.#descriptor).size;
  }

  write(chunk: Uint8Array): void {
    if (this.#descriptor === null) return;
    try {
      if (this.#bytes > 0 && this.#bytes + chunk.length > this.#maxBytes) this.#rotate(this.#descriptor);
      this.#bytes += writeSync(this.#descriptor, chunk);
    } catch {
      // A full disk must not stop the supervisor: the nodes still need it.
    }
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  #rotate(descriptor: number): void {
    // Any step may fail on a full disk, and is tried again with the next line.
    if (existsSync(this.#path)) renameSync(this.#path, `${this.#path}.1`);
    this.#descriptor = openSync(this.#path, 'a', 0o600);
    closeSync(descriptor);
    this.#bytes = 0;
  }
}
