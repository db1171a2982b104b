import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';
import type * as Lmdb from 'lmdb';
import { environmentOptions } from './environment.js';
import type { Change } from './records.js';

/*
 * lmdb-js takes all writes of a transaction in one turn of the event loop: 300 ms for the checkpoint after a large deletion. Such a
 * transaction is packed page by page instead, and written by a thread of its own.
 */

/** Each change is its key's length, its value's length (-1 for a deletion), its checksum, the key and the value. */
export type PackedChanges = ArrayBuffer;

const HEADER_BYTES = 12;

type Job = {
  readonly options: Lmdb.RootDatabaseOptionsWithPath;
  readonly owner: { readonly key: Uint8Array; readonly token: number };
  readonly pages: readonly PackedChanges[];
  /** 1 while the thread uses the file, or once the process exits. */
  readonly lock: Int32Array;
};

export function pack(changes: readonly Change[]): PackedChanges {
  const byteCount = changes.reduce((sum, { key, value }) => sum + HEADER_BYTES + key.length + (value?.length ?? 0), 0);
  const page = new ArrayBuffer(byteCount);
  const bytes = Buffer.from(page);
  let at = 0;
  for (const change of changes) {
    at = bytes.writeInt32LE(change.key.length, at);
    at = bytes.writeInt32LE(change.value?.length ?? -1, at);
    at = bytes.writeUInt32LE(change.value === null ? 0 : change.checksum, at);
    at += change.key.copy(bytes, at);
    at += change.value?.copy(bytes, at) ?? 0;
  }
  return page;
}

/**
 * Writes the pages in one durable transaction, and takes their memory.
 * @returns false, with nothing written, if the owner's record does not have the token as its version
 */
export async function commitOnThread(path: string, owner: Job['owner'], pages: Job['pages']): Promise<boolean> {
  const lock = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const job: Job = { options: environmentOptions(path), owner, pages, lock };
  const library = JSON.stringify(createRequire(import.meta.url).resolve('lmdb'));
  // Source text, because this library is bundled into several programs. No preloaded module of the process runs in the thread.
  const worker = new Worker(
    `const { parentPort, workerData } = require('node:worker_threads');
     parentPort.postMessage((${writePages.toString()})(require(${library}), workerData));`,
    { eval: true, workerData: job, transferList: [...pages], execArgv: [], env: {} },
  );
  // lmdb-js deadlocks if a thread is stopped inside a transaction, and the process would never end.
  const awaitTransaction = (): void => {
    while (Atomics.compareExchange(lock, 0, 0, 1) !== 0) Atomics.wait(lock, 0, 1);
  };
  process.on('exit', awaitTransaction);
  return new Promise<boolean>((resolve, reject) => {
    let settle = (): void => reject(new Error('the writing thread ended without a result'));
    worker.on('message', (isWritten: boolean) => (settle = () => resolve(isWritten)));
    worker.on('error', (error) => (settle = () => reject(error)));
    // Until it has exited, the thread keeps the file open.
    worker.on('exit', () => settle());
  }).finally(() => process.off('exit', awaitTransaction));
}

/** Runs in the thread, so it can use nothing else of this module. */
function writePages(lmdb: typeof Lmdb, { options, owner, pages, lock }: Job): boolean {
  if (Atomics.compareExchange(lock, 0, 0, 1) !== 0) return false;
  try {
    const environment = lmdb.open<Buffer, Buffer>({ ...options, encoding: 'binary', keyEncoding: 'binary' });
    return environment.transactionSync(() => {
      if (environment.getEntry(Buffer.from(owner.key))?.version !== owner.token) return false;
      for (const page of pages) {
        const bytes = Buffer.from(page);
        for (let at = 0; at < bytes.length;) {
          const valueLength = bytes.readInt32LE(at + 4);
          const checksum = bytes.readUInt32LE(at + 8);
          const key = bytes.subarray(at + 12, at + 12 + bytes.readInt32LE(at));
          at += 12 + key.length;
          if (valueLength < 0) environment.removeSync(key);
          else environment.putSync(key, bytes.subarray(at, (at += valueLength)), checksum);
        }
      }
      return true;
    });
  } finally {
    Atomics.store(lock, 0, 0);
    Atomics.notify(lock, 0);
  }
}
