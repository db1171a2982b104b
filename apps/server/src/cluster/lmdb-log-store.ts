// See memory-log-store.ts: loaded on demand.
export { createLmdbStores } from '@latchkey/storage-lmdb';
