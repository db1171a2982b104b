import { closeSync, fstatSync, openSync, statSync } from 'node:fs';
import { findHeaderDamage, readTransactionId } from './file-structure.js';

/**
 * Tells whether a path still holds what this process has committed. LMDB goes on writing to a file that was deleted or
 * renamed, and builds on an older copy that was written over it. The next process would find neither the writes nor an error.
 */
export class FileGuard {
  private readonly descriptor: number;
  private readonly inode: bigint;
  private committedId = 0n;

  constructor(private readonly path: string) {
    this.descriptor = openSync(path, 'r');
    this.inode = fstatSync(this.descriptor, { bigint: true }).ino;
  }

  /** Call it after each commit. */
  committed(): void {
    const id = readTransactionId(this.descriptor);
    if (id > this.committedId) this.committedId = id;
  }

  /** Returns what happened to the file, or null. */
  findReplacement(): string | null {
    const found = statSync(this.path, { bigint: true, throwIfNoEntry: false });
    if (found === undefined) return 'deleted or moved';
    // Some FUSE file systems renumber their files.
    const isSameFile = found.ino === this.inode || found.ino === fstatSync(this.descriptor, { bigint: true }).ino;
    if (!isSameFile) return 'replaced by another file';
    return readTransactionId(this.descriptor) < this.committedId ? 'overwritten with older contents' : null;
  }

  /** Call it when LMDB closes the file. Returns the check to make before it is opened again. */
  released(): () => string | null {
    const { size } = fstatSync(this.descriptor);
    return () => findHeaderDamage(this.descriptor, size);
  }

  close(): void {
    closeSync(this.descriptor);
  }
}
