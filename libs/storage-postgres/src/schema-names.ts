/** The schema of all of a node's tables. Its name is fixed, so two nodes cannot share a database. */
export const SCHEMA = 'latchkey';
export const STORE_TABLE = `${SCHEMA}.store`;
/**
 * Selects the store's only row via the index. Each write leaves a dead tuple, and any open transaction keeps them all.
 * The live tuple is then last, so vacuum cannot shrink the table, and a sequential scan could read gigabytes of empty
 * pages.
 */
export const STORE_ROW = `${STORE_TABLE} WHERE id = 1`;
/** The parent of the log segments, so reading it returns the whole log. Only older releases insert into it directly. */
export const BATCH_TABLE = `${SCHEMA}.log_batch`;
/** The tables that hold the log. One at a time receives new rows. */
export const SEGMENT_TABLES: readonly string[] = [1, 2, 3].map((number) => `${SCHEMA}.log_segment_${number}`);
export const CHECKPOINT_TABLE = `${SCHEMA}.checkpoint`;
export const ROW_TABLE = `${SCHEMA}.state_row`;
export const PAGE_TABLE = `${SCHEMA}.state_page`;
export const IDENTITY_TABLE = `${SCHEMA}.identity`;
export const PEER_TABLE = `${SCHEMA}.peer`;
export const CLAIM_TABLE = `${SCHEMA}.claim`;
/** These two exist only once a process with standbys has used the store. */
export const PROCESS_TABLE = `${SCHEMA}.process`;
export const ORIGIN_TABLE = `${SCHEMA}.origin`;
export const GENERATION_SEQUENCE = `${SCHEMA}.state_generation`;
export const MIGRATIONS_TABLE = 'migrations';

/**
 * The version of the tables and their encodings, including log entries (`behaviour-flags.ts` of the state machine). A
 * store with an unknown, newer format is refused. A new store has this format, which Latchkey 0.1 reads, and it rises
 * with the cluster version (`identity/store-format.ts`). A migration must not raise it: that would rule out a rollback.
 */
export const STORE_FORMAT = 10;
