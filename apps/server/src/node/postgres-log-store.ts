// See memory-log-store.ts: loaded on demand.
export {
  CopyWatch,
  createPostgresStores,
  followLogins,
  openStoppedPostgresStore,
  PostgresPreview,
  PostgresRoster,
  type FoundCopy,
} from '@latchkey/storage-postgres';
