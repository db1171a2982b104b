import { Buffer } from 'node:buffer';
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { link, mkdir, open as openFile, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { open, type RootDatabase, type RootDatabaseOptionsWithPath } from 'lmdb';
import { PAGE_BYTES } from './file-structure.js';

export type Environment = RootDatabase<Buffer, Buffer>;
export type OpenOptions = { readonly readOnly?: boolean };

/** Address space, not memory or disk. LMDB grows the map when the file outgrows it. */
const INITIAL_MAP_BYTES = 2 ** 30;
const PRIVATE_FILE = 0o600;
const PRIVATE_DIRECTORY = 0o700;

function pooledCopy(source: Uint8Array, start: number, end: number): Buffer {
  const copy = Buffer.allocUnsafe(end - start);
  copy.set(source.subarray(start, end));
  return copy;
}

/** Stores the same bytes as the encoding `binary`, which allocates an ArrayBuffer for each key and value that it reads. */
const POOLED_BINARY = {
  encoder: { encode: (value: Buffer) => value, decode: (bytes: Uint8Array) => pooledCopy(bytes, 0, bytes.length) },
  keyEncoder: {
    writeKey(key: Buffer, target: Buffer, start: number): number {
      target.set(key, start);
      return start + key.length;
    },
    readKey: pooledCopy,
  },
};

export function openEnvironment(path: string, options?: OpenOptions): Environment {
  return open<Buffer, Buffer>({ ...environmentOptions(path, options), ...POOLED_BINARY });
}

export function environmentOptions(path: string, { readOnly = false }: OpenOptions = {}): RootDatabaseOptionsWithPath {
  return {
    path,
    readOnly,
    noSubdir: true,
    pageSize: PAGE_BYTES,
    mapSize: INITIAL_MAP_BYTES,
    useVersions: true,
    // By default a commit resolves before it is on disk.
    overlappingSync: false,
    // Implicit batches have a promise that cannot be caught, so a failed commit would end the process.
    eventTurnBatching: false,
  };
}

/** Creates the file in one step, so that a short file always means damage and never an interrupted first start. */
export async function createEnvironment(file: string): Promise<void> {
  const path = resolve(file);
  const directory = dirname(path);
  const firstCreated = await makeDirectories(directory);
  const temporary = `${path}.${randomUUID()}.tmp`;
  try {
    await (await openFile(temporary, 'wx', PRIVATE_FILE)).close();
    await openEnvironment(temporary).close();
    await sync(temporary, 'r+');
    await link(temporary, path).catch((error: unknown) => {
      if (!existsSync(path)) throw error;
    });
  } finally {
    await Promise.all([temporary, `${temporary}-lock`].map((each) => rm(each, { force: true })));
  }
  // Windows cannot sync a directory.
  if (process.platform === 'win32') return;
  for (let entry = path; entry.length >= (firstCreated ?? path).length; entry = dirname(entry)) {
    await sync(dirname(entry), 'r');
  }
}

/**
 * Not a recursive mkdir, which reports EROFS and EDQUOT as ENOENT.
 * @returns the highest directory that was missing
 */
async function makeDirectories(path: string): Promise<string | undefined> {
  if (existsSync(path) || dirname(path) === path) return undefined;
  const firstCreated = await makeDirectories(dirname(path));
  await mkdir(path, PRIVATE_DIRECTORY).catch((error: unknown) => {
    if (!existsSync(path)) throw error;
  });
  return firstCreated ?? path;
}

async function sync(path: string, flags: string): Promise<void> {
  const file = await openFile(path, flags);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}
