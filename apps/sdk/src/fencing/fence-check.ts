import { brandError } from '../errors/error-brand.js';
import { LatchkeyError, LockHeldError } from '../errors/latchkey-error.js';
import type { TokenHold } from './token-holds.js';
import type { Connection } from './connections.js';
import { hasSqlState } from './error-chain.js';
import { mayLimitWait, rowWaitSql } from './row-wait.js';
import { firstRow, nestedLists } from './sql-runner.js';

/** Creates the table that remembers the newest token of each resource. Run it once, in the database that holds what the locks protect. */
export const FENCE_TABLE_SQL =
  'CREATE TABLE IF NOT EXISTS latchkey_fence (resource text PRIMARY KEY, token bigint NOT NULL)';

/** Records a token, and affects no row if a higher one is stored. Either way it locks the row. The arguments are SQL. */
export const raiseFenceSql = (resource: string, token: string): string =>
  `INSERT INTO latchkey_fence AS fence (resource, token) VALUES (${resource}, ${token})
ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token`;

/** Only something that executes the statement returns `executed`. A stand-in that knows just the token gets no further questions. */
const RAISE_FENCE_SQL = `${raiseFenceSql('$1', '$2')}\nRETURNING token, 1 AS executed`;

/** The same with a limit on its wait. It puts the session's `lock_timeout` back, unless it refuses the token. CASE fixes the order. */
function limitedFenceSql(hold: TokenHold | undefined): string {
  const token = `CASE WHEN set_config('latchkey.lock_timeout', current_setting('lock_timeout'), true) IS NULL THEN NULL
WHEN set_config('lock_timeout', ${rowWaitSql(hold)}, true) IS NOT NULL THEN CAST($2 AS bigint) END`;
  return `${raiseFenceSql('$1', token)}
RETURNING token, 1 AS executed, set_config('lock_timeout', current_setting('latchkey.lock_timeout'), true) AS restored`;
}

/** The holds whose token was checked in a transaction of the application. The next holder's check waits for its commit. */
export const CHECKED_HOLDS: WeakSet<TokenHold> = new WeakSet();

const LOCK_NOT_AVAILABLE = '55P03';

type Runner = Pick<Connection, 'sql' | 'isOwnObject'>;

export type Fence = {
  /** What is protected, e.g. the lock's name. */
  readonly resource: string;
  /** `lock.fencingToken` of the caller. */
  readonly token: number;
};

/** The token was refused, because a later holder of the lock has already written to the resource. */
export class StaleFencingTokenError extends LatchkeyError {
  override readonly name = 'StaleFencingTokenError';

  constructor(readonly fence: Fence) {
    super('STALE_FENCING_TOKEN', `${fence.resource}: token ${fence.token} is older than one already seen`, {
      details: { ...fence },
    });
  }
}
brandError(StaleFencingTokenError, 'StaleFencingTokenError');

/** @returns whether the result came from a database, which can be asked about its transaction */
export async function raiseFence(runner: Runner, fence: Fence, hold?: TokenHold): Promise<boolean> {
  const { sql } = runner;
  // JavaScript programs also pass the token as text or as a BigInt.
  const { resource, token }: { resource: string; token: unknown } = fence;
  const statement = (await mayLimitWait(runner)) ? limitedFenceSql(hold) : RAISE_FENCE_SQL;
  let result: unknown;
  try {
    result = await sql.query(statement, [resource, token]);
  } catch (cause) {
    if (!hasSqlState(cause, LOCK_NOT_AVAILABLE)) throw cause;
    const message = `${resource}: another transaction still has the fence's row, probably that of an earlier holder that hangs`;
    throw new LockHeldError(message, { code: 'LOCK_WAIT_TIMEOUT', details: { name: resource }, cause });
  }
  const { token: returned, executed }: Record<string, unknown> = Object(firstRow(result));
  // Drivers return a bigint as a string, a number or a BigInt.
  if (['string', 'number', 'bigint'].includes(typeof returned) && String(returned) === String(token))
    return executed !== undefined;

  const lists = nestedLists(result);
  let rows = lists[0];
  if (rows !== undefined && rows.length > 0) {
    // The runner nests or rewrites its rows. Postgres is certain to refuse a lower token now, and that result shows where
    // this runner has no row after a refusal. A row in that place is then the one that Postgres returned for the token.
    const refusal = nestedLists(await sql.query(RAISE_FENCE_SQL, [resource, Number(token) - 1]));
    rows = refusal.at(-1)?.length === 0 ? lists[refusal.length - 1] : undefined;
  }
  if (rows?.length === 0) throw new StaleFencingTokenError(fence);
  if (rows?.length !== 1)
    throw new TypeError(
      'the fence cannot be checked: query() must return the rows of the statement, or an object with rows. With other libraries, use fenceSql()',
    );
  return true;
}

/**
 * Checks a fence whose row may not have stayed locked. Stored tokens only rise, so one that passes now was the highest during every
 * write so far. A plain read would miss a later holder that has not committed yet.
 */
export async function checkAgain(runner: Runner, fence: Fence): Promise<void> {
  try {
    await raiseFence(runner, fence);
  } catch (error) {
    if (!(error instanceof StaleFencingTokenError)) throw error;
    const message = `${error.message}. The callback of fencedWrite() ran on without its transaction, so its writes may be stored`;
    throw Object.assign(error, { stack: error.stack?.replace(error.message, () => message), message });
  }
}
