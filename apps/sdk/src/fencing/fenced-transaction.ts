// The path of `fencedWrite`: take a connection, begin, check the fence, call, commit.
import { unknownObject, type Connection, type Pool } from './connections.js';
import { checkAgain, raiseFence, type Fence } from './fence-check.js';
import { duringLoan, lend, newLoan } from './lent-client.js';
import { inFrame, openFrames, take, type Taken } from './nesting.js';
import type { SqlRunner } from './sql-runner.js';
import {
  fenceTransactionId,
  markTransaction,
  swallowedError,
  transactionState,
  warnOfNoTransaction,
} from './transaction-state.js';

export type Write<Result> = (client: SqlRunner) => Promise<Result>;

/** A transaction in which the fence has passed. Ending it releases its connection. */
type FencedTransaction = {
  commit(): Promise<void>;
  rollback(): Promise<void>;
};

export async function runFenced<Result>(
  source: Pool | Connection,
  fence: Fence,
  write: Write<Result>,
): Promise<Result> {
  const connection = await take(source);
  const transaction = await beginAndCheck(connection, fence);
  return commitAfter(transaction, call(connection, fence, write));
}

async function beginAndCheck(connection: Taken, fence: Fence): Promise<FencedTransaction> {
  const { sql } = connection;
  const transaction = await connection.begin(connection.isNested).catch(async (error: unknown) => {
    await connection.release(true);
    throw error;
  });
  const undo = async (): Promise<void> => {
    // The error that matters is the first one; a connection that cannot roll back is broken anyway.
    const [{ status }] = await Promise.allSettled([transaction.rollback()]);
    await connection.release(status === 'rejected');
  };
  const fail = async (error: unknown): Promise<never> => {
    await undo();
    throw error;
  };
  const canBeAsked = await raiseFence(sql, fence).catch(fail);
  if (canBeAsked && connection.isOwnObject) await fail(unknownObject());
  const id = canBeAsked ? await fenceTransactionId(sql) : null;
  // The id does not show a rollback to an earlier savepoint, which unlocks the row too.
  const needsMark = id !== null && transaction.isInherited;
  const isMarked = needsMark ? await markTransaction(sql, openFrames().length).catch(fail) : null;

  /** Throws unless the writes were fenced. Returns false if the transaction is open on another connection. */
  const confirm = async (): Promise<boolean> => {
    const state = await transactionState(sql, id);
    if (state === 'in progress') return false;
    if (state === 'aborted') refuseRollback();
    if (state === 'committed') warnOfNoTransaction();
    // A second check is the last resort, because it runs under the callback's settings, and restores a deleted row.
    const hasStayedLocked = state === 'current' && (isMarked === null || (await isMarked()));
    if (!hasStayedLocked) await checkAgain(sql, fence);
    return true;
  };
  const commit = async (): Promise<void> => {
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
  const rollback = async (): Promise<void> => {
    // If the callback has ended the transaction, the rollback cannot undo its writes.
    const state = id === null ? null : await transactionState(sql, id).catch(() => null);
    if (state === 'aborted' || state === 'committed') warnOfNoTransaction();
    await undo();
  };
  return { commit, rollback };
}

/** A pool's connection is only lent to `write`, because other requests use it next. */
function call<Result>(connection: Taken, fence: Fence, write: Write<Result>): Promise<Result> {
  const run = (client: SqlRunner): Promise<Result> =>
    inFrame({ resource: fence.resource, connection: { ...connection, client } }, () => write(client));
  if (connection.pool === null) return run(connection.client);
  const loan = newLoan(connection, fence);
  return duringLoan(loan, () => run(lend(connection.client, loan)));
}

async function commitAfter<Result>(transaction: FencedTransaction, writing: Promise<Result>): Promise<Result> {
  const result = await writing.catch(async (error: unknown) => {
    await transaction.rollback();
    throw error;
  });
  await transaction.commit();
  return result;
}

function refuseRollback(): never {
  throw new Error('the transaction was rolled back before `write` returned, so any later write had no fence');
}
