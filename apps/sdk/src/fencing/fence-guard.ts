import { holdOfToken } from './token-holds.js';
import { checked, KEY_PART, refuseOptions, type Rule } from '../options/option-checks.js';
import { connectionSource, type FencedClient } from './connections.js';
import { CHECKED_HOLDS, raiseFence, type Fence } from './fence-check.js';
import { OWN_TRANSACTION, runFenced, type Write } from './fenced-transaction.js';
import { enclosingConnection } from './nesting.js';
import type { SqlRunner } from './sql-runner.js';
import { fenceTransactionId, noTransaction } from './transaction-state.js';

export { FENCE_TABLE_SQL, StaleFencingTokenError, type Fence } from './fence-check.js';

const RESOURCE: Rule = { ...KEY_PART, fits: (value) => typeof value === 'bigint' || KEY_PART.fits(value) };

/**
 * Throws if a higher token was seen for the resource, and otherwise records this one. Call it inside the transaction that writes, before
 * writing: it locks the resource's row until the end of the transaction, so a write with a newer token cannot come in between (FAILURE-MODES 36).
 * For a library without such a `query` method, use `fenceSql`.
 * @throws StaleFencingTokenError, or LockHeldError if the row stays locked: roll the transaction back; InvalidArgumentError outside a transaction;
 * TypeError if the result of `query` does not show whether the token passed
 */
export async function guardFence(sql: SqlRunner, fence: Fence): Promise<void> {
  const resource = checked('guardFence', 'resource', RESOURCE, fence.resource);
  const source = connectionSource(sql);
  const connection = enclosingConnection(source, resource) ?? source;
  if ('take' in connection) throw noTransaction();
  const hold = holdOfToken(fence.token, resource);
  if (await raiseFence(connection, fence, hold)) await fenceTransactionId(connection.sql);
  if (hold !== undefined) CHECKED_HOLDS.add(hold);
}

/**
 * Begins a transaction, checks the fence, calls `write` with the transaction's connection, and commits. Any error rolls back and is thrown as it is.
 * From a `pg` pool or a TypeORM `DataSource`, it takes a connection and releases it. Calls that share one connection run one after another.
 * Write through the parameter, and leave the commit to this function. If the call resolves, no higher token has passed before any of its writes.
 * If the token's lock ends first, the transaction is rolled back.
 * @throws StaleFencingTokenError; LockHeldError if the fence's row stays locked; UnavailableError if the pool gives no connection; the reason why the lock has ended; the error of `write`; a plain Error if `write` swallowed the error of a statement;
 * InvalidArgumentError if `write` declares no parameter, or `sql` is not an object of `pg` or TypeORM
 */
export async function fencedWrite<Result, Sql extends SqlRunner = SqlRunner>(
  sql: Sql,
  fence: Fence,
  write: (client: FencedClient<Sql>) => Promise<Result>,
): Promise<Result> {
  refuseOptions('fencedWrite', arguments[3], OWN_TRANSACTION);
  const resource = checked('fencedWrite', 'resource', RESOURCE, fence.resource);
  // A caller may store its next token in the same object, which must not pass a second check for this call.
  const own: Fence = { resource, token: fence.token };
  // `connectionSource` gives the client that `FencedClient` names.
  return runFenced(sql, own, write as Write<Result>, { hold: holdOfToken(own.token, resource), others: [] });
}
