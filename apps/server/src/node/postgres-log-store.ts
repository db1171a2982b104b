// See memory-log-store.ts: loaded on demand.
export { createPostgresStores, openStoppedPostgresStore, PostgresRoster } from '@latchkey/storage-postgres';
