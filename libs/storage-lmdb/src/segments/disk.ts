import { constants, fstatSync, readSync, statSync } from 'node:fs';
import { open, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';

export type DiskFile = {
  /** Returns how many bytes were written. */
  write(bytes: Buffer, position: number): Promise<number>;
  sync(): Promise<void>;
  /** What has happened to the file if its name no longer leads to it, or if it lacks these bytes; otherwise null. */
  findReplacement(expected: Buffer, position: number): string | null;
  close(): Promise<void>;
};

/** The file operations of the log, in one directory. The power-loss test replaces them. */
export type Disk = {
  /** Whether a write is durable when it returns, without `sync`. */
  readonly isWriteSynchronous: boolean;
  pathOf(name: string): string;
  /** Fails if the file exists. */
  create(name: string): Promise<DiskFile>;
  /** Null if the file does not exist. */
  read(name: string): Promise<Buffer | null>;
  list(): Promise<readonly string[]>;
  remove(name: string): Promise<void>;
  syncDirectory(): Promise<void>;
};

const PRIVATE_FILE = 0o600;

/**
 * `O_DSYNC` saves a system call and a turn of the thread pool, but only Linux flushes the drive's cache for it. Elsewhere a write is
 * followed by `datasync`, for which Node uses `F_FULLFSYNC` on macOS and `FlushFileBuffers` on Windows.
 */
export function diskAt(directory: string, platform: NodeJS.Platform = process.platform): Disk {
  const isWriteSynchronous = platform === 'linux';
  const flags = constants.O_RDWR | constants.O_CREAT | constants.O_EXCL | (isWriteSynchronous ? constants.O_DSYNC : 0);
  const pathOf = (name: string): string => join(directory, name);
  return {
    isWriteSynchronous,
    pathOf,
    create: (name) => createFile(pathOf(name), flags),
    read: (name) =>
      readFile(pathOf(name)).catch((error: NodeJS.ErrnoException) =>
        error.code === 'ENOENT' ? null : Promise.reject(error),
      ),
    list: () => readdir(directory),
    remove: (name) => rm(pathOf(name), { force: true }),
    async syncDirectory() {
      // Windows cannot sync a directory.
      if (platform === 'win32') return;
      const handle = await open(directory, 'r');
      try {
        await handle.sync();
      } finally {
        await handle.close();
      }
    },
  };
}

async function createFile(path: string, flags: number): Promise<DiskFile> {
  const handle = await open(path, flags, PRIVATE_FILE);
  const inodeOfHandle = (): bigint => fstatSync(handle.fd, { bigint: true }).ino;
  const inode = inodeOfHandle();
  return {
    write: async (bytes, position) => (await handle.write(bytes, 0, bytes.length, position)).bytesWritten,
    sync: () => handle.datasync(),
    findReplacement(expected, position) {
      const found = statSync(path, { bigint: true, throwIfNoEntry: false });
      if (found === undefined) return 'deleted or moved';
      // Some FUSE file systems renumber their files.
      if (found.ino !== inode && found.ino !== inodeOfHandle()) return 'replaced by another file';
      const bytes = Buffer.allocUnsafe(expected.length);
      const isKept = readSync(handle.fd, bytes, 0, bytes.length, position) === bytes.length && bytes.equals(expected);
      return isKept ? null : 'overwritten with older contents';
    },
    close: () => handle.close(),
  };
}
