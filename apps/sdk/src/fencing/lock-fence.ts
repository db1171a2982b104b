// The `fence` option of a lock.
import { InvalidArgumentError } from '../errors/latchkey-error.js';
import type { TokenHold } from './token-holds.js';
import { optional, refuseOptions, type Rule } from '../options/option-checks.js';
import { isDatabase } from './connections.js';
import { OWN_TRANSACTION, runFenced, type Write } from './fenced-transaction.js';
import type { PoolWait } from './pool-wait.js';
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

type WaitOptions = { readonly waitMs?: number | undefined; readonly signal?: AbortSignal | undefined };

export class LockFence {
  /** Sorted, so that all holders lock the rows in one order. */
  readonly #names: readonly string[];

  constructor(
    private readonly database: SqlRunner,
    names: readonly string[],
  ) {
    this.#names = names.toSorted();
  }

  /** Call it when the wait for the lock begins. The wait for a connection, to record the token, is part of that one. */
  beginWait(options: WaitOptions | undefined, defaults?: WaitOptions): PoolWait {
    const { waitMs, signal } = { ...defaults, ...options };
    return { signals: [signal], deadlineMs: typeof waitMs === 'number' ? performance.now() + waitMs : Infinity };
  }

  /** Records the token before the holder reads anything: from then on, no earlier holder can write. Releases the lock if that fails. */
  async record<Held extends AsyncDisposable>(lock: Held, hold: TokenHold, wait: PoolWait = {}): Promise<Held> {
    try {
      const signals = [...(wait.signals ?? []), hold.ended];
      await this.#run(hold, (_client) => Promise.resolve(), { ...wait, signals });
      hold.ended.throwIfAborted();
      return lock;
    } catch (error) {
      await lock[Symbol.asyncDispose]();
      throw error;
    }
  }

  async transaction<Result>(
    hold: TokenHold,
    callback: (client: never) => Promise<Result>,
    options: unknown,
  ): Promise<Result> {
    refuseOptions('transaction', options, OWN_TRANSACTION);
    // The handle's type names the client that this database gives.
    return this.#run(hold, callback as Write<Result>, {});
  }

  #run<Result>(hold: TokenHold, write: Write<Result>, wait: PoolWait): Promise<Result> {
    const [resource = '', ...others] = this.#names;
    return runFenced(this.database, { resource, token: hold.fencingToken }, write, { hold, others, wait });
  }
}
