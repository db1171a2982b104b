import timers from 'node:timers';
import { warnOnce } from '../options/option-warnings.js';
import { refuse } from './client-guard.js';
import type { Connection } from './connections.js';
import { checkAgain, type Fence } from './fence-check.js';
import { ORIGINALS, originalOf, type SqlRunner } from './sql-runner.js';
import { isInFailedTransaction } from './transaction-state.js';

// Captured at import, so that a test's fake timers do not hide the warning.
const { setImmediate } = timers;

/** The state of a connection that the callback of `fencedWrite` has borrowed. */
export type Loan = {
  /** The caller's own connection is the caller's to release. */
  readonly mayRelease?: boolean;
  isUsed: boolean;
  hasEnded: boolean;
  /** Null to send the statement at once. Otherwise it waits for this check. */
  beforeStatement: (client: SqlRunner, statement: unknown) => Promise<void> | null;
};

/** A loan that checks the fence before each statement, once the callback has ended the transaction. */
export function newLoan(connection: Connection, fence: Fence): Loan {
  const check = (): Promise<void> =>
    checkAgain(connection, fence).catch((error: unknown) => {
      // A failed transaction writes nothing, and must be able to roll back.
      if (!isInFailedTransaction(error)) throw error;
    });
  return {
    isUsed: false,
    hasEnded: false,
    beforeStatement(client, statement) {
      // `query` must return a cursor or stream at once, so only the check at the commit covers those.
      const needsCheck = connection.isUnfenced?.() === true && !isIdle(client) && !('submit' in Object(statement));
      return needsCheck ? check() : null;
    },
  };
}

/** Ends the loan when `write` has ended, and warns if it was of no use. */
export async function duringLoan<Result>(loan: Loan, write: () => Promise<Result>): Promise<Result> {
  // A callback that ends in this turn of the event loop has awaited no write.
  let hasWaited = false;
  setImmediate(() => (hasWaited = true));
  try {
    return await write();
  } finally {
    loan.hasEnded = true;
    if (hasWaited && !loan.isUsed)
      warnOnce(
        'LATCHKEY_FENCE_UNUSED_CONNECTION',
        'the callback of fencedWrite() did not use the connection that it was given. If it wrote through the pool, those writes are outside the transaction: they are not rolled back, and the fence may not protect them. Write through the parameter: fencedWrite(pool, fence, (client) => …)',
      );
  }
}

/** A loan of the caller's own connection, so that a branch of the callback which outlives it cannot write without the fence. */
export const ownLoan = (): Loan => ({ mayRelease: true, isUsed: false, hasEnded: false, beforeStatement: () => null });

/** The client, except that it records its use, cannot be released to its pool, and refuses statements once the loan has ended. */
export function lend(client: SqlRunner, loan: Loan, lent = new Map<unknown, SqlRunner>()): SqlRunner {
  const send = (args: Parameters<SqlRunner['query']>): unknown =>
    loan.hasEnded || isIdle(client) ? refuse(args, endedError()) : client.query(...args);
  const own = {
    query: (...args: Parameters<SqlRunner['query']>): unknown => {
      const ready = loan.hasEnded ? null : loan.beforeStatement(client, args[0]);
      if (ready === null) return send(args);
      return ready.then(
        () => send(args),
        (error: unknown) => refuse(args, error),
      );
    },
    ...(loan.mayRelease === true ? {} : { release: (): Promise<void> => Promise.resolve() }),
  };
  const lendToo = (value: SqlRunner | undefined): unknown => value && (lent.get(value) ?? lend(value, loan, lent));
  const proxy = new Proxy(client, {
    get(_, name): unknown {
      loan.isUsed = true;
      if (Object.hasOwn(own, name)) return Reflect.get(own, name);
      const value = Reflect.get(client, name);
      // A manager keeps its repositories, which must not stay with one loan.
      if (typeof value === 'function' && (name === 'getRepository' || name === 'getTreeRepository'))
        return (target: unknown) => lendToo(value.call(client, target));
      // TypeORM's repositories and query builders reach the connection through these two.
      return name === 'queryRunner' || name === 'manager' ? lendToo(value) : value;
    },
    // A logger that wraps `query` must not leave the ended loan on the pool's client.
    set: (_, name, value) => Reflect.set(Object.hasOwn(own, name) ? own : client, name, value),
  });
  lent.set(client, proxy);
  ORIGINALS.set(proxy, originalOf(client));
  return proxy;
}

/** Whether `pg` 8.21 or later has seen the transaction end, as it does when a library commits or rolls back inside the callback. */
const isIdle = (client: SqlRunner): boolean => Object(client).getTransactionStatus?.() === 'I';

const endedError = (): Error =>
  new Error(
    'the statement was not sent: the fenced transaction has ended, with its callback or its lock, or its caller has rolled back. Await the call and every statement in its callback, and begin no transaction there',
  );
