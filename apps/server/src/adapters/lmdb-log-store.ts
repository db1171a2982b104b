// See memory-log-store.ts: loaded on demand.
export { createLmdbStores, openStoppedLmdbStore } from '@latchkey/storage-lmdb';
