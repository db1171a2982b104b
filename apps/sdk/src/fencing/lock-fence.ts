// The `fence` option of a lock.
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import type { TokenHold } from '../locks/token-holds.js';
import { optional, type Rule } from '../options/option-checks.js';
import { isDatabase } from './connections.js';
import { runFenced, type Write } from './fenced-transaction.js';
import type { SqlRunner } from './sql-runner.js';

/** Runs `callback` in a transaction that the lock's fence protects. Write through its parameter, and leave the commit to this function. */
export type FencedTransaction<Client = SqlRunner> = <Result>(
  callback: (client: Client) => Promise<Result>,
) => Promise<Result>;

export const FENCE: Rule = optional('a pg pool or a TypeORM DataSource', isDatabase);

export const NO_FENCE = (): Promise<never> =>
  Promise.reject(
    new InvalidArgumentError('transaction() needs an exclusive lock with a fence, as in lock(name, { fence: pool })', {
      details: { field: 'fence' },
    }),
  );

export class LockFence {
  /** Sorted, so that all holders lock the rows in one order. */
  readonly #names: readonly string[];

  constructor(
    private readonly database: SqlRunner,
    names: readonly string[],
  ) {
    this.#names = names.toSorted();
  }

  /** Records the token before the holder reads anything: from then on, no earlier holder can write. Releases the lock if that fails. */
  async record<Held extends AsyncDisposable>(lock: Held, hold: TokenHold): Promise<Held> {
    try {
      await this.transaction(hold, (_client) => Promise.resolve());
      hold.ended.throwIfAborted();
      return lock;
    } catch (error) {
      await lock[Symbol.asyncDispose]();
      throw error;
    }
  }

  transaction<Result>(hold: TokenHold, callback: (client: never) => Promise<Result>): Promise<Result> {
    const [resource = '', ...others] = this.#names;
    // The handle's type names the client that this database gives.
    return runFenced(this.database, { resource, token: hold.fencingToken }, callback as Write<Result>, {
      hold,
      others,
    });
  }
}
