// Asks Postgres about the current transaction, because no query library reports it reliably.
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { hasSqlState } from './error-chain.js';
import { selectText, type SqlRunner } from './sql-runner.js';

const IN_FAILED_TRANSACTION = '25P02';
const TRANSACTION_ID_SQL = `SELECT coalesce(CAST(txid_current_if_assigned() AS text), 'none') AS id`;
const CAN_ASK_SQL = `SELECT 'yes' AS allowed FROM pg_catalog.pg_proc
WHERE proname = 'txid_current_if_assigned' AND has_function_privilege(oid, 'EXECUTE')`;

const STATUS_SQL = `SELECT CASE WHEN now() = statement_timestamp() THEN 'I' ELSE 'T' END AS status`;

/** `I` outside a transaction and `T` in one, as `pg` has it. Anything else comes from a stub. */
export const transactionStatus = (sql: SqlRunner): Promise<string | null> => selectText(sql, STATUS_SQL);

/** A call of a missing or forbidden function would abort the caller's transaction. One yes saves the process that round trip. */
let canAsk = false;

/**
 * The id of the transaction that has just raised a fence, or null. Raising it is a write, which gives a transaction its id.
 * So if the next statement finds no id, the fence is committed already.
 * @throws InvalidArgumentError in that case
 */
export async function fenceTransactionId(sql: SqlRunner): Promise<string | null> {
  // The fence has passed, whatever these say. A lost connection fails the next statement too.
  const ask = (text: string): Promise<string | null> => selectText(sql, text).catch(() => null);
  if (!canAsk && (await ask(CAN_ASK_SQL)) !== 'yes') {
    if ((await ask(STATUS_SQL)) === 'I') throw noTransaction();
    return null;
  }
  canAsk = true;
  const id = await ask(TRANSACTION_ID_SQL);
  if (id === 'none') throw noTransaction();
  return id !== null && /^\d+$/.test(id) ? id : null;
}

/**
 * Call it before COMMIT, to which Postgres responds without an error even if it rolls back, or has nothing to commit.
 * @returns `current` if `sql` runs in the transaction `id`. Otherwise `committed`, `aborted`, `in progress` on another connection, or anything else if unknown
 * @throws if the current transaction has failed
 */
export function transactionState(sql: SqlRunner, id: string | null): Promise<string | null> {
  const text =
    id === null
      ? 'SELECT 1'
      : `SELECT CASE WHEN txid_current_if_assigned() = ${id} THEN 'current' ELSE txid_status(${id}) END AS state`;
  return selectText(sql, text).catch((error: unknown) => {
    throw isInFailedTransaction(error) ? swallowedError() : error;
  });
}

/**
 * Marks the present point of the transaction, in a local setting. Postgres undoes that together with the row locks taken so far: when
 * the transaction ends, or rolls back to an earlier savepoint. Unlike a fence, it reads the same under any role and search path.
 * @param depth keeps the marks of nested calls apart
 * @returns a test of whether the mark is still there. It also removes the mark, which a later call would take for its own
 */
export async function markTransaction(sql: SqlRunner, depth: number): Promise<() => Promise<boolean>> {
  const name = `latchkey.fence_${depth}`;
  // Databases with row-level security often revoke `set_config`. The value is constant, because `pg_stat_statements` keeps each text of a SET.
  await sql.query(`SET LOCAL ${name} = 'locked'`);
  return async () => {
    const mark = await selectText(sql, `SELECT current_setting('${name}', true) AS mark`);
    await sql.query(`SET LOCAL ${name} = ''`);
    return mark === 'locked';
  };
}

export const isInFailedTransaction = (error: unknown): boolean => hasSqlState(error, IN_FAILED_TRANSACTION);

export const swallowedError = (): Error =>
  new Error('nothing was written: a statement had failed, and `write` did not throw its error');

export const noTransaction = (): InvalidArgumentError =>
  new InvalidArgumentError(
    'a fence protects nothing outside a transaction. Pass the connection of the transaction that writes, or use lock(name, { fence }) and its transaction()',
    { details: { field: 'sql' } },
  );

/** Postgres then unlocks the transaction's rows, and refuses its statements until a rollback. */
export async function failTransaction(sql: SqlRunner): Promise<void> {
  await Promise.allSettled([
    (async () => sql.query(`DO 'BEGIN RAISE ''the lock of this fenced transaction has ended''; END'`))(),
  ]);
}

/**
 * Ends the session of a transaction whose connection was closed, because Postgres does not notice that while a statement runs.
 * The transaction's id finds it also behind a pooler, where a process id may by now serve another client.
 */
export async function terminateTransaction(pool: SqlRunner, id: string): Promise<void> {
  const text = 'SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE CAST(backend_xid AS text) = $1';
  await pool.query(text, [String(BigInt.asUintN(32, BigInt(id)))]);
}
