// Bounds the wait for a fence's row, which a hung transaction of an earlier holder can keep for ever.
import type { TokenHold } from './token-holds.js';
import type { Connection } from './connections.js';
import { selectText } from './sql-runner.js';

/** Applies where the session has no `lock_timeout`. */
const DEFAULT_WAIT_MS = 10_000;
const MAX_WAIT_MS = 2 ** 31 - 1;
const OWN_WAIT_SQL = `extract(epoch FROM CAST(current_setting('lock_timeout') AS interval)) * 1000`;
const MAY_LIMIT_SQL = `SELECT CAST(has_function_privilege('public', 'set_config(text, text, boolean)', 'EXECUTE') AS text) AS allowed`;

/** The `lock_timeout` of a check, as an SQL expression. A wait that outlasted its hold would keep a connection for each later holder. */
export function rowWaitSql(hold: TokenHold | undefined): string {
  const limitMs = Math.max(1, Math.ceil(Math.min(hold?.limitMs ?? Infinity, MAX_WAIT_MS)));
  return `CAST(CAST(least(${limitMs}, coalesce(nullif(${OWN_WAIT_SQL}, 0), ${DEFAULT_WAIT_MS})) AS int) AS text)`;
}

const allowed = new WeakSet<object>();

/** Databases with row-level security often revoke `set_config`. An object of the application is not asked, because it may be a stub. */
export async function mayLimitWait({ sql, isOwnObject }: Pick<Connection, 'sql' | 'isOwnObject'>): Promise<boolean> {
  // TypeORM makes a new runner for each transaction.
  const database: object = Object(sql).driver ?? sql;
  if (isOwnObject || allowed.has(database)) return true;
  if ((await selectText(sql, MAY_LIMIT_SQL)) === 'false') return false;
  allowed.add(database);
  return true;
}
