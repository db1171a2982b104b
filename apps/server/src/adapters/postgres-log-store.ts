// See memory-log-store.ts: loaded on demand.
export {
  CopyWatch,
  createPostgresStores,
  followLogins,
  openStoppedPostgresStore,
  PostgresPreview,
  PostgresRoster,
} from '@latchkey/storage-postgres';
