import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { errorChain, hasSqlState } from './error-chain.js';
import { raiseFenceSql, StaleFencingTokenError, type Fence } from './fence-check.js';

/** The SQLSTATE of a refusal. Neither Postgres nor the SQL standard uses the class LK. */
const STALE_SQL_STATE = 'LKF01';

/**
 * The check of `guardFence` as one Postgres statement without parameters, for any query library. Run it first in the transaction that
 * writes. For a stale token Postgres raises an error and aborts the transaction; `isStaleFencingToken` recognises that error.
 * @throws InvalidArgumentError if the resource is not text that Postgres can store, or the token is not a whole number from 0
 */
export function fenceSql(fence: Fence): string {
  const { resource, token } = checked(fence);
  // Libraries rewrite `?`, `$` and `:` even inside quotes. So the name is in hex, and the block is not dollar-quoted.
  const name = `convert_from(decode('${Buffer.from(resource).toString('hex')}', 'hex'), 'UTF8')`;
  const block = `BEGIN
IF to_regclass('latchkey_fence') IS NULL THEN
  RAISE undefined_table USING MESSAGE = 'the table latchkey_fence is not on the search path. Create it with FENCE_TABLE_SQL';
END IF;
${raiseFenceSql(name, String(token))};
IF NOT FOUND THEN
  RAISE SQLSTATE '${STALE_SQL_STATE}' USING MESSAGE = concat(${name}, chr(58), ' token ${token} is older than one already seen');
END IF;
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
