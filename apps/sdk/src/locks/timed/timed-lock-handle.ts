import { isLeaseIdText } from '@latchkey/contracts';
import { hasCode, InvalidArgumentError } from '../../errors/latchkey-error.js';
import { FENCE, LockFence, type FencedTransaction } from '../../fencing/lock-fence.js';
import type { PoolWait } from '../../fencing/pool-wait.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';
import { refuseLazy } from '../../waiting/lazy-results.js';
import { checked, CHECKED_LATER, optionCheck, REQUIRED_FUNCTION, REQUIRED_TEXT } from '../../options/option-checks.js';
import { callFunction, enclosingEntries } from '../call-chain.js';
import type { EntryRequest } from '../entry-request.js';
import { afterRun, afterThrow } from '../interrupted-run.js';
import { entryRequest, WAIT_RULES, withoutWait, type AcquireOptions } from '../lock-handle.js';
import { acquireNested } from '../nested-acquire.js';
import type { QueueClient } from '../queue-client.js';
import type { HoldState } from './hold-state.js';
import { checkTtl, TimedHold } from './timed-hold.js';
import type { TimedHolds } from './timed-holds.js';

export type TimedLockOptions<Sql extends SqlRunner = SqlRunner> = {
  /** How long a hold lasts from its grant: 100 to 86,400,000. */
  readonly ttlMs: number;
  /** As for `lock(name, { fence })`. */
  readonly fence?: Sql | undefined;
};

export type TimedLockContext<Client = SqlRunner> = {
  readonly signal: AbortSignal;
  readonly fencingToken: number;
  readonly lock: TimedHold<Client>;
  /** The same as `lock.transaction`. */
  readonly transaction: FencedTransaction<Client>;
};

type Parts = { readonly queues: QueueClient; readonly timedHolds: TimedHolds };

/** The TTL is its limit. */
const checkAcquire = optionCheck<Omit<AcquireOptions, 'maxHoldMs'>>('acquire', WAIT_RULES);
const checkTimedLock = optionCheck<TimedLockOptions>('timedLock', { ttlMs: CHECKED_LATER, fence: FENCE });

/** An exclusive lock with a time limit: `latchkey.timedLock('cart/42', { ttlMs })`. Costs nothing until it is used. */
export class TimedLockHandle<Client = SqlRunner> {
  /** The first of its names. */
  readonly name: string;
  readonly #otherNames: readonly string[];
  readonly #ttlMs: number;
  readonly #client: Parts;
  readonly #fence: LockFence | undefined;

  constructor(client: Parts, names: string | readonly string[], options: TimedLockOptions) {
    const [name, ...otherNames] = new Set([names].flat());
    if (typeof name !== 'string' || otherNames.some((other) => typeof other !== 'string'))
      throw new InvalidArgumentError('timedLock() takes a lock name, or an array of at least one', {
        details: { field: 'names' },
      });
    this.#ttlMs = checkTimedLock(options).ttlMs;
    checkTtl('timedLock', this.#ttlMs);
    this.name = name;
    this.#otherNames = otherNames;
    this.#client = client;
    this.#fence = options.fence && new LockFence(options.fence, [name, ...otherNames]);
  }

  /**
   * Acquires the lock, in order of arrival. The TTL starts when the wait is over.
   * @throws LockHeldError when `waitMs` is over; DeadlockError; UnavailableError when no node responds; LatchkeyError TOO_MANY;
   * the signal's reason when it aborts
   */
  async acquire(options: Omit<AcquireOptions, 'maxHoldMs'> = {}): Promise<TimedHold<Client>> {
    const wait = this.#fence?.beginWait(options);
    return this.#holdOn(await this.#obtain(options), wait);
  }

  /** Acquires the lock if it is free now, and otherwise returns null. */
  async tryAcquire(options: Omit<AcquireOptions, 'waitMs' | 'maxHoldMs'> = {}): Promise<TimedHold<Client> | null> {
    try {
      return await this.acquire(withoutWait(checkAcquire(options)));
    } catch (error) {
      if (hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT')) return null;
      throw error;
    }
  }

  /**
   * Acquires, runs, releases. The hold is not extended meanwhile: when its time is up, `signal` aborts and the next waiter gets
   * the lock, whether or not the function has returned.
   * @throws as `acquire`; the signal's reason, with `hasRun` and `result`, if it aborted before the function ended or released the lock
   */
  async run<Result>(
    work: (context: TimedLockContext<Client>) => Promise<Result> | Result,
    options: Omit<AcquireOptions, 'maxHoldMs'> = {},
  ): Promise<Result> {
    checked('run', 'work', REQUIRED_FUNCTION, work);
    const wait = this.#fence?.beginWait(options);
    const state = await this.#obtain(options);
    const pending = this.#holdOn(state, wait);
    const lock = pending instanceof Promise ? await pending : pending;
    const transaction: FencedTransaction<Client> = lock.transaction.bind(lock);
    const call = (): Promise<Result> | Result =>
      work({ signal: lock.signal, fencingToken: lock.fencingToken, lock, transaction });
    // The release is part of the work, because the end of the session would not free the hold.
    return callFunction(this.#client.queues.work, this.name, state, async () => {
      let result: Result;
      let loss: Error | null;
      try {
        result = await (state.around === undefined ? call() : state.around(call));
        refuseLazy(result);
        loss = state.checkLoss();
      } catch (error) {
        loss = state.checkLoss();
        throw loss === null ? error : afterThrow(error, loss, lock.signal);
      } finally {
        await lock[Symbol.asyncDispose]();
      }
      if (loss !== null) throw afterRun(loss, { result });
      return result;
    });
  }

  /**
   * Returns the hold with this `id`, without extending it. Null if it has ended, or is not a hold of this lock.
   * @throws PermissionDeniedError if it belongs to another identity
   */
  async resume(id: string): Promise<TimedHold<Client> | null> {
    if (!isLeaseIdText(checked('resume', 'id', REQUIRED_TEXT, id))) return null;
    const state = await this.#client.timedHolds.resume(id, [this.name, ...this.#otherNames]);
    return state === null ? null : new TimedHold(this.name, state, this.#fence);
  }

  #holdOn(state: HoldState, wait: PoolWait | undefined): TimedHold<Client> | Promise<TimedHold<Client>> {
    const hold = new TimedHold<Client>(this.name, state, this.#fence);
    return this.#fence?.record(hold, state, wait) ?? hold;
  }

  #obtain(options: AcquireOptions): Promise<HoldState> {
    const { diagnostics } = this.#client.queues;
    const kind = {
      mode: 'exclusive' as const,
      ttlMs: this.#ttlMs,
      ...(this.#otherNames.length > 0 && { otherNames: this.#otherNames }),
    };
    const request = entryRequest(this.name, checkAcquire(options), kind);
    return diagnostics.hasSubscribers
      ? diagnostics.observe(request, (traced) => this.#ask(traced))
      : this.#ask(request);
  }

  #ask(request: EntryRequest): Promise<HoldState> {
    const { queues, timedHolds } = this.#client;
    const chain = enclosingEntries(queues);
    const startMs = queues.nowMs();
    return timedHolds.acquire(request, this.#ttlMs, (attempts) => {
      const { waitMs: limitMs } = request;
      // A request that follows a late grant has only the rest of the wait.
      const waitMs = attempts.id !== '' && limitMs ? Math.max(1, startMs + limitMs - queues.nowMs()) : limitMs;
      const own = { ...request, waitMs, attempts, kind: { ...request.kind, caller: queues.newCaller() } };
      return chain.length === 0 || waitMs === 0 ? queues.acquire(own) : acquireNested(queues, own, chain, 0);
    });
  }
}
