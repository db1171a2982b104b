// A storage plug-in that keeps a node's data in one LMDB file.
import { closeSync, fsyncSync, mkdirSync, openSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { storesFromKeyValue, type KeyValueStore, type StorageContext, type Stores } from 'latchkey/replica';
import { open, type RootDatabase } from 'lmdb';

export function createStores(context: Pick<StorageContext, 'clusterId' | 'nodeId' | 'options'>): Stores {
  const { directory } = context.options;
  if (typeof directory !== 'string') throw new Error('the option "directory" must be a path');
  return storesFromKeyValue(fileStore(resolve(directory, `${context.clusterId}-${context.nodeId}.mdb`)), context);
}

function fileStore(path: string): KeyValueStore {
  let db: RootDatabase<Buffer, Buffer>;
  return {
    open() {
      const firstCreated = mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      db = open({
        path,
        keyEncoding: 'binary',
        encoding: 'binary',
        // The default lets a commit return before it is on disk.
        overlappingSync: false,
        // The default page is too small for the longest keys.
        pageSize: 8192,
      });
      syncParents(path, firstCreated ?? path);
    },
    get(keys) {
      // Without this, a read could miss what another process has just written.
      db.resetReadTxn();
      return keys.map((key) => db.get(key));
    },
    scan(range) {
      db.resetReadTxn();
      return db.getRange(range);
    },
    // LMDB allows one write transaction at a time across processes, and aborts it if the callback throws.
    write: (changes, condition) =>
      db.transactionSync(() => {
        const found = db.get(condition.key);
        if (condition.value === null ? found !== undefined : !found?.equals(condition.value)) return false;
        for (const { key, value } of changes) {
          if (value === null) db.removeSync(key);
          else db.putSync(key, value);
        }
        return true;
      }),
    close: () => db.close(),
  };
}

/** A new file or folder survives a power failure only once the folder that lists it is synced. Windows cannot do that. */
function syncParents(path: string, firstCreated: string): void {
  for (let entry = path; entry.length >= firstCreated.length && process.platform !== 'win32'; entry = dirname(entry)) {
    const folder = openSync(dirname(entry), 'r');
    try {
      fsyncSync(folder);
    } finally {
      closeSync(folder);
    }
  }
}
