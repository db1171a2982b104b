/** Everything of a node lives in one schema, so that it can share a database with nothing but itself. */
export const SCHEMA = 'latchkey';
export const STORE_TABLE = `${SCHEMA}.store`;
/**
 * Its only row, to be found by the index. Each write leaves a dead row behind, and while somebody's transaction is open they all
 * stay; the living one comes last, so no vacuum makes the table short again. Whoever looked for it without the index would go
 * through gigabytes of nothing from then on.
 */
export const STORE_ROW = `${STORE_TABLE} WHERE id = 1`;
/** Reads the whole log: its segments are its children. Rows of its own are those that an older Latchkey has left. */
export const BATCH_TABLE = `${SCHEMA}.log_batch`;
/** Where rows of the log go, into one at a time. */
export const SEGMENT_TABLES: readonly string[] = [1, 2, 3].map((number) => `${SCHEMA}.log_segment_${number}`);
export const CHECKPOINT_TABLE = `${SCHEMA}.checkpoint`;
export const ROW_TABLE = `${SCHEMA}.state_row`;
export const PAGE_TABLE = `${SCHEMA}.state_page`;
export const IDENTITY_TABLE = `${SCHEMA}.identity`;
export const PEER_TABLE = `${SCHEMA}.peer`;
export const CLAIM_TABLE = `${SCHEMA}.claim`;
export const GENERATION_SEQUENCE = `${SCHEMA}.state_generation`;
export const MIGRATIONS_TABLE = 'migrations';

/**
 * What the tables and the bytes in them mean, those of log entries too (`behaviour-flags.ts` of the state machine). A store of a
 * newer format is refused, not guessed at. A store starts at this format, which Latchkey 0.1 reads, and moves on with the
 * cluster version (`identity/store-format.ts`). A migration must not raise it: that would rule out a rollback.
 */
export const STORE_FORMAT = 10;
