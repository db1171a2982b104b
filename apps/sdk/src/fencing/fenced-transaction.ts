// The path of `fencedWrite`: take a connection, begin, check the fence, call, commit.
import { AsyncLocalStorage } from 'node:async_hooks';
import { hasCode, InvalidArgumentError } from '../errors/latchkey-error.js';
import { refuseLazy } from '../waiting/lazy-results.js';
import type { TokenHold } from './token-holds.js';
import { unlessAborted } from '../waiting/races.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import { connectionSource, unknownObject } from './connections.js';
import { checkAgain, raiseFence, type Fence } from './fence-check.js';
import { duringLoan, lend, ownLoan, poolLoan } from './lent-client.js';
import { enclosingConnection, inFrame, openFrames, take, type Taken } from './nesting.js';
import { asCallback, asWrite, noteFailedRollback } from './open-writes.js';
import { limitingWait, type PoolWait } from './pool-wait.js';
import type { SqlRunner } from './sql-runner.js';
import {
  failTransaction,
  fenceTransactionId,
  markTransaction,
  swallowedError,
  transactionState,
} from './transaction-state.js';

export type Write<Result> = (client: SqlRunner) => Promise<Result>;

type Scope = {
  readonly hold: TokenHold | undefined;
  /** Further resources to check with the token. */
  readonly others: readonly string[];
  readonly wait?: PoolWait;
};

/** For a caller that passes options to a fenced transaction. */
export const OWN_TRANSACTION =
  'for another isolation level, begin the transaction yourself and call guardFence() in it';

/** A transaction in which the fence has passed. Ending it releases its connection. */
type OpenTransaction = {
  readonly id: string | null;
  /** For the caller's own connection. The loan lasts while its statements are fenced, which is longer in the caller's transaction. */
  lendOwn(client: SqlRunner): SqlRunner;
  commit(): Promise<void>;
  rollback(): Promise<void>;
};

export const runFenced = <Result>(sql: SqlRunner, fence: Fence, write: Write<Result>, scope: Scope): Promise<Result> =>
  asWrite(() => runTransaction(sql, fence, write, scope));

async function runTransaction<Result>(
  sql: SqlRunner,
  fence: Fence,
  write: Write<Result>,
  scope: Scope,
): Promise<Result> {
  // Such a callback writes through the pool: outside the transaction, and possibly waiting for this call's connection.
  if (typeof write !== 'function' || write.length === 0)
    throw new InvalidArgumentError(
      'the callback of a fenced write must declare a parameter without a default, and write through it: (client) => client.query(…)',
      { details: { field: 'write' } },
    );
  const source = connectionSource(sql);
  const ended = scope.hold?.ended;
  const connection = await limitingWait(fence.resource, ended, scope.wait ?? {}, (signal) =>
    take(enclosingConnection(source, fence.resource) ?? source, fence, signal),
  );
  const transaction = await beginAndCheck(connection, fence, scope);
  let writing: Promise<Result> | undefined;
  const run = (client: SqlRunner): Promise<Result> =>
    (writing = inFrame({ resources: [fence.resource, ...scope.others], connection: { ...connection, client } }, () =>
      write(client),
    ));
  let result: Result;
  try {
    // After the check, so that an overtaken holder learns that its token is stale.
    ended?.throwIfAborted();
    result = await (connection.pool === null
      ? callOnOwn(connection, (client) => asCallback(() => run(transaction.lendOwn(client))), ended)
      : callOnLent(connection, run, ended));
    refuseLazy(result);
    ended?.throwIfAborted();
  } catch (error) {
    // A rollback would wait behind a statement that hangs.
    await (ended?.aborted && connection.destroy ? connection.destroy(transaction.id) : transaction.rollback());
    // `close()` keeps a lock until its function ends, so that function must not end before the callback.
    if (hasCode(ended?.reason, 'CLIENT_CLOSED')) await Promise.allSettled([writing]);
    throw error;
  }
  await transaction.commit();
  return result;
}

/** A pool's connection is only lent to `write`, because other requests use it next. The call ends with the hold. */
function callOnLent<Result>(connection: Taken, write: Write<Result>, ended: AbortSignal | undefined): Promise<Result> {
  const loan = poolLoan();
  return duringLoan(loan, () => unlessAborted(write(lend(connection.client, loan)), ended));
}

/**
 * `write` can reach the caller's own connection without its parameter, and after a rollback it would write without a fence. So the end of the
 * hold makes the transaction fail, which unlocks the row, and the call goes on waiting.
 */
async function callOnOwn<Result>(
  connection: Taken,
  write: Write<Result>,
  ended: AbortSignal | undefined,
): Promise<Result> {
  if (ended === undefined) return write(connection.client);
  let failing: Promise<void> | undefined;
  // Bound, so that its statement counts as this call's own.
  const fail = AsyncLocalStorage.bind((): void => void (failing = failTransaction(connection.sql)));
  listenForAbort(ended, fail);
  try {
    return await write(connection.client);
  } catch (error) {
    throw ended.aborted ? ended.reason : error;
  } finally {
    stopListening(ended, fail);
    await failing;
  }
}

async function beginAndCheck(connection: Taken, fence: Fence, { hold, others }: Scope): Promise<OpenTransaction> {
  const { sql } = connection;
  const transaction = await connection.begin(connection.isNested).catch(async (error: unknown) => {
    await connection.release(true);
    throw error;
  });
  const loan = ownLoan();
  const rollback = async (): Promise<void> => {
    loan.hasEnded = true;
    // The error that matters is the first one; a connection that cannot roll back is broken anyway.
    const [outcome] = await Promise.allSettled([transaction.rollback()]);
    if (outcome.status === 'rejected') noteFailedRollback(outcome.reason);
    await connection.release(outcome.status === 'rejected');
  };
  const fail = async (error: unknown): Promise<never> => {
    await rollback();
    throw error;
  };
  const canBeAsked = await raiseFence(connection, fence, hold).catch(fail);
  if (canBeAsked && connection.isOwnObject) await fail(unknownObject());
  const otherFences = others.map((resource) => ({ resource, token: fence.token }));
  for (const other of otherFences) await raiseFence(connection, other, hold).catch(fail);
  const id = canBeAsked ? await fenceTransactionId(sql).catch(fail) : null;
  // The id does not show a rollback to an earlier savepoint, which unlocks the row too.
  const needsMark = id !== null && transaction.isInherited;
  const isMarked = needsMark ? await markTransaction(sql, openFrames().length).catch(fail) : null;

  /** Throws unless the writes were fenced. Returns false if the transaction is open on another connection. */
  const confirm = async (): Promise<boolean> => {
    const state = await transactionState(sql, id);
    if (state === 'in progress') return false;
    if (state === 'aborted') refuseRollback();
    // A second check is the last resort, because it runs under the callback's settings, and restores a deleted row.
    const hasStayedLocked = state === 'current' && (isMarked === null || (await isMarked()));
    if (!hasStayedLocked) for (const each of [fence, ...otherFences]) await checkAgain(connection, each);
    return true;
  };
  const commit = async (): Promise<void> => {
    loan.hasEnded = !transaction.isInherited;
    const isSameConnection = !canBeAsked || (await confirm().catch(fail));
    // A statement that was not awaited can still fail the transaction. `pg` shows that in `command`.
    const { command } = Object(await transaction.commit().catch(fail));
    await connection.release(false);
    if (command === 'ROLLBACK') throw swallowedError();
    if (!isSameConnection)
      throw new Error(
        'the write may not be committed: query() ran the transaction on several connections. Pass the pool itself to fencedWrite(), or one connection',
      );
  };
  return { id, lendOwn: (client) => (canBeAsked ? lend(client, loan) : client), commit, rollback };
}

function refuseRollback(): never {
  throw new Error('the transaction was rolled back before the callback of the fenced write returned');
}
