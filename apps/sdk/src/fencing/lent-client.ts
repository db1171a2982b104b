import timers from 'node:timers';
import { warnOnce } from '../options/option-warnings.js';
import { refuse } from './client-guard.js';
import { markOwn } from './open-writes.js';
import { isIdle, ORIGINALS, originalOf, type SqlRunner } from './sql-runner.js';
import { commandsOf } from './statement-commands.js';
import { endedError, noteRefusal, TransactionEnd } from './transaction-end.js';

// Captured at import, so that a test's fake timers do not hide the warning.
const { setImmediate } = timers;

/** The state of a connection that the callback of `fencedWrite` has borrowed. */
export type Loan = {
  /** The caller's own connection is the caller's to release. */
  readonly mayRelease?: boolean;
  isUsed: boolean;
  hasEnded: boolean;
  /** @throws if the statement must not be sent */
  check?(statement: unknown): void;
  asOwn(send: () => unknown): unknown;
};

/** A loan of a pool's connection, which the callback reaches in no other way. */
export function poolLoan(): Loan {
  const end = new TransactionEnd();
  return { isUsed: false, hasEnded: false, check: (statement) => end.check(commandsOf(statement)), asOwn: markOwn() };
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
export const ownLoan = (): Loan => ({ mayRelease: true, isUsed: false, hasEnded: false, asOwn: markOwn() });

/** The client, except that it records its use, cannot be released to its pool, and refuses statements once the loan has ended. */
export function lend(client: SqlRunner, loan: Loan, lent = new Map<unknown, SqlRunner>()): SqlRunner {
  const own = {
    query: (...args: Parameters<SqlRunner['query']>): unknown => {
      try {
        loan.check?.(args[0]);
        if (loan.hasEnded || isIdle(client)) throw endedError();
      } catch (error) {
        noteRefusal(client, args[0]);
        return refuse(args, error);
      }
      return loan.asOwn(() => client.query(...args));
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
