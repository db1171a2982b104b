import { brandError } from '../errors/error-brand.js';
import { LatchkeyError } from '../errors/latchkey-error.js';
import { firstRow, nestedLists, type SqlRunner } from './sql-runner.js';

/** Creates the table that remembers the newest token of each resource. Run it once, in the database that holds what the locks protect. */
export const FENCE_TABLE_SQL =
  'CREATE TABLE IF NOT EXISTS latchkey_fence (resource text PRIMARY KEY, token bigint NOT NULL)';

/** Records a token, and affects no row if a higher one is stored. Either way it locks the row. The arguments are SQL. */
export const raiseFenceSql = (resource: string, token: string): string =>
  `INSERT INTO latchkey_fence AS fence (resource, token) VALUES (${resource}, ${token})
ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token`;

/** Only something that executes the statement returns `executed`. A stand-in that knows just the token gets no further questions. */
const RAISE_FENCE_SQL = `${raiseFenceSql('$1', '$2')}\nRETURNING token, 1 AS executed`;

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
export async function raiseFence(sql: SqlRunner, fence: Fence): Promise<boolean> {
  // JavaScript programs also pass the token as text or as a BigInt.
  const { resource, token }: { resource: string; token: unknown } = fence;
  const result = await sql.query(RAISE_FENCE_SQL, [resource, token]);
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
export async function checkAgain(sql: SqlRunner, fence: Fence): Promise<void> {
  try {
    await raiseFence(sql, fence);
  } catch (error) {
    if (!(error instanceof StaleFencingTokenError)) throw error;
    const message = `${error.message}. The callback of fencedWrite() ran on without its transaction, so its writes may be stored`;
    throw Object.assign(error, { stack: error.stack?.replace(error.message, () => message), message });
  }
}
