import { InvalidArgumentError } from '../errors/latchkey-error.js';
import { checked, KEY_PART, type Rule } from '../options/option-checks.js';
import { connectionSource, type FencedClient } from './connections.js';
import { raiseFence, type Fence } from './fence-check.js';
import { runFenced, type Write } from './fenced-transaction.js';
import { enclosingConnection } from './nesting.js';
import type { SqlRunner } from './sql-runner.js';
import { fenceTransactionId } from './transaction-state.js';

export { FENCE_TABLE_SQL, StaleFencingTokenError, type Fence } from './fence-check.js';

const RESOURCE: Rule = { ...KEY_PART, fits: (value) => typeof value === 'bigint' || KEY_PART.fits(value) };

/**
 * Throws if a higher token was seen for the resource, and otherwise records this one. Call it inside the transaction that writes, before
 * writing: it locks the resource's row until the end of the transaction, so a write with a newer token cannot come in between (FAILURE-MODES 36).
 * Outside a transaction it warns. For a library without such a `query` method, use `fenceSql`.
 * @throws StaleFencingTokenError: roll the transaction back; TypeError if the result of `query` does not show whether the token passed
 */
export async function guardFence(sql: SqlRunner, fence: Fence): Promise<void> {
  const resource = checked('guardFence', 'resource', RESOURCE, fence.resource);
  const runner = enclosingConnection(connectionSource(sql), resource)?.sql ?? sql;
  if (await raiseFence(runner, fence)) await fenceTransactionId(runner);
}

/**
 * Begins a transaction, checks the fence, calls `write` with the transaction's connection, and commits. Any error rolls back and is thrown as it is.
 * From a `pg` pool or a TypeORM `DataSource`, it takes a connection and releases it. Calls that share one connection run one after another.
 * Write through the parameter, and leave the commit to this function. If the call resolves, no higher token has passed before any of its writes.
 * @throws StaleFencingTokenError; the error of `write`; a plain Error if `write` swallowed the error of a statement;
 * InvalidArgumentError if `write` declares no parameter, or `sql` is not an object of `pg` or TypeORM
 */
export async function fencedWrite<Result, Sql extends SqlRunner = SqlRunner>(
  sql: Sql,
  fence: Fence,
  write: (client: FencedClient<Sql>) => Promise<Result>,
): Promise<Result> {
  const resource = checked('fencedWrite', 'resource', RESOURCE, fence.resource);
  // Such a callback writes through the pool: outside the transaction, and possibly waiting for this call's connection.
  if (typeof write !== 'function' || write.length === 0)
    throw new InvalidArgumentError(
      'the callback of a fenced write must declare a parameter without a default, and write through it: (client) => client.query(…)',
      { details: { field: 'write' } },
    );
  // A caller may store its next token in the same object, which must not pass a second check for this call.
  const own: Fence = { resource, token: fence.token };
  const given = connectionSource(sql);
  // `connectionSource` gives the client that `FencedClient` names.
  return runFenced(enclosingConnection(given, resource) ?? given, own, write as Write<Result>);
}
