import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { holdOfToken } from './token-holds.js';
import { errorChain, hasSqlState } from './error-chain.js';
import { CHECKED_HOLDS, raiseFenceSql, StaleFencingTokenError, type Fence } from './fence-check.js';
import { rowWaitSql } from './row-wait.js';

/** The SQLSTATE of a refusal. Neither Postgres nor the SQL standard uses the class LK. */
const STALE_SQL_STATE = 'LKF01';

/**
 * No function tells a transaction block from a single statement. But Postgres has two messages for a COMMIT that cannot run: one in
 * a transaction block or under EXECUTE, and another in a subtransaction outside them. Comparing them works in every language.
 */
const NEEDS_TRANSACTION = `BEGIN EXECUTE 'DO ''BEGIN COMMIT; END'''; EXCEPTION WHEN invalid_transaction_termination THEN in_block = SQLERRM; END;
BEGIN COMMIT; EXCEPTION WHEN invalid_transaction_termination THEN
  IF SQLERRM <> in_block THEN
    RAISE no_active_sql_transaction USING MESSAGE = 'fenceSql() must run in the transaction that writes. Outside one, it protects nothing';
  END IF;
END;`;

/**
 * The check of `guardFence` as one Postgres statement without parameters, for any query library. Run it first in the transaction that
 * writes. For a stale token Postgres raises an error and aborts the transaction; `isStaleFencingToken` recognises that error.
 * It also raises an error outside a transaction, and if the fence's row stays locked.
 * @throws InvalidArgumentError if the resource is not text that Postgres can store, or the token is not a whole number from 0
 */
export function fenceSql(fence: Fence): string {
  const { resource, token } = checked(fence);
  // Libraries rewrite `?`, `$` and `:` even inside quotes. So the name is in hex, and the block is not dollar-quoted.
  const name = `convert_from(decode('${Buffer.from(resource).toString('hex')}', 'hex'), 'UTF8')`;
  const hold = holdOfToken(token, resource);
  if (hold !== undefined) CHECKED_HOLDS.add(hold);
  const setWait = (value: string): string => `EXECUTE concat('SET LOCAL lock_timeout = ', quote_literal(${value}));`;
  const block = `DECLARE in_block text; own_wait text DEFAULT current_setting('lock_timeout');
BEGIN
${NEEDS_TRANSACTION}
IF to_regclass('latchkey_fence') IS NULL THEN
  RAISE undefined_table USING MESSAGE = 'the table latchkey_fence is not on the search path. Create it with FENCE_TABLE_SQL';
END IF;
${setWait(rowWaitSql(hold))}
${raiseFenceSql(name, String(token))};
IF NOT FOUND THEN
  RAISE SQLSTATE '${STALE_SQL_STATE}' USING MESSAGE = concat(${name}, chr(58), ' token ${token} is older than one already seen');
END IF;
${setWait('own_wait')}
END`;
  return `DO '${block.replaceAll("'", "''")}'`;
}

/** Whether `error` is the refusal of `fenceSql` or a `StaleFencingTokenError`, however a query library has wrapped it. */
export function isStaleFencingToken(error: unknown): boolean {
  return isRefusalOfFenceSql(error) || errorChain(error).some((each) => each instanceof StaleFencingTokenError);
}

export const isRefusalOfFenceSql = (error: unknown): boolean => hasSqlState(error, STALE_SQL_STATE);

/** Reads each field once, so that the statement holds the values that were checked. */
function checked(fence: Fence): Fence {
  const { resource, token }: Partial<Fence> = Object(fence);
  if (typeof resource !== 'string' || resource.includes('\0'))
    throw new InvalidArgumentError('fenceSql({ resource, token }): resource must be a string without NUL characters', {
      details: { field: 'resource' },
    });
  if (typeof token !== 'number' || !Number.isSafeInteger(token) || token < 0)
    throw new InvalidArgumentError(
      `fenceSql({ resource, token }): token must be a whole number from 0, not ${typeof token === 'number' ? token : `of type ${typeof token}`}`,
      { details: { field: 'token' } },
    );
  return { resource, token };
}
