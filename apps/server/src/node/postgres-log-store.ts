// See memory-log-store.ts: loaded on demand.
export {
  CopyWatch,
  createPostgresStores,
  openStoppedPostgresStore,
  PostgresRoster,
  type FoundCopy,
  type Renew,
} from '@latchkey/storage-postgres';
