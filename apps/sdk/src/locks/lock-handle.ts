import type { LockHold, LockKindFields, WireLock } from '@latchkey/contracts';
import { fromJsonBytes, toJsonBytes } from '../kv/text-codec.js';
import { hasCode, InvalidArgumentError } from '../errors/latchkey-error.js';
import { NO_FENCE, type LockFence, type FencedTransaction } from '../fencing/lock-fence.js';
import type { PoolWait } from '../fencing/pool-wait.js';
import type { SqlRunner } from '../fencing/sql-runner.js';
import { refuseLazy } from '../waiting/lazy-results.js';
import {
  adviceFor,
  checked,
  CHECKED_LATER,
  DURATION,
  optionCheck,
  REQUIRED_FUNCTION,
  SIGNAL,
  type Advice,
  type Rules,
} from '../options/option-checks.js';
import { CONSISTENCY_RULES, consistencyField, type ConsistencyOptions } from '../requests/read-consistency.js';
import type { RequestPort } from '../requests/request-port.js';
import type { Work } from '../work/work.js';
import type { QueueClient } from './queue-client.js';
import { Lock, lossOf } from './lock.js';
import { enclosingEntries, runHolding } from './call-chain.js';
import type { EntryRequest } from './entry-request.js';
import type { HeldEntry } from './held-entry.js';
import { checkMaxHold } from './hold-limit.js';
import { HELD_BY_JOBS } from './held-by-jobs.js';
import { afterRun, afterThrow, untilLimit } from './interrupted-run.js';
import { acquireNested, covers } from './nested-acquire.js';

export type AcquireOptions = {
  /** How long to wait for the lock, including behind other callers of this client. 0 does not wait. Default: no limit. */
  readonly waitMs?: number;
  /** Cancels the wait. It does not release a lock that is held. */
  readonly signal?: AbortSignal;
  /** Any JSON; shown in listings and in the lock's history. */
  readonly owner?: unknown;
  /** Ends the hold this long after its grant, even if its holder hangs: `signal` aborts, `run` rejects, and the lock passes on. Default: no limit. */
  readonly maxHoldMs?: number | undefined;
};

/** The options that go into a request. A timed lock has only these. */
type WaitOptions = Omit<AcquireOptions, 'maxHoldMs'>;

export type SemaphoreAcquireOptions = AcquireOptions & {
  /** How many permits to take. Default: 1. */
  readonly weight?: number;
};

/** What a handle acquires. `kind` is absent for a plain exclusive lock. */
export type LockSpec = {
  readonly reentrant: boolean;
  readonly deadlockTimeoutMs: number;
  readonly kind: LockKindFields | undefined;
  readonly defaults: AcquireOptions | undefined;
  readonly fence: LockFence | undefined;
};

export type LockContext = { readonly signal: AbortSignal; readonly fencingToken: number; readonly lock: Lock };

/** The context of a lock's `run`. `Client` is what its `fence` gives: a `pg` client, or TypeORM's `EntityManager`. */
export type FencedContext<Client = SqlRunner> = Omit<LockContext, 'lock'> & {
  readonly lock: Lock<Client>;
  /** The same as `lock.transaction`. */
  readonly transaction: FencedTransaction<Client>;
};

export const WAIT_RULES: Rules<WaitOptions> = { waitMs: DURATION, signal: SIGNAL, owner: CHECKED_LATER };
/** For the call that makes a handle. */
export const OF_ACQUIRE: Advice = adviceFor(
  ['maxHoldMs', 'weight', ...Object.keys(WAIT_RULES)],
  'pass it to acquire() or run()',
);
const OF_HANDLE: Advice = adviceFor(
  ['reentrant', 'lockDelayMs', 'deadlockTimeoutMs', 'permits', 'fence'],
  'pass it beside the name, as in lock(name, options)',
);
const ACQUIRE = { ...WAIT_RULES, maxHoldMs: CHECKED_LATER };
export const checkAcquire = optionCheck<AcquireOptions>('acquire() or run', ACQUIRE, OF_HANDLE);
const checkWeighted = optionCheck<SemaphoreAcquireOptions>(
  'acquire() or run',
  { ...ACQUIRE, weight: CHECKED_LATER },
  OF_HANDLE,
);
const checkInspect = optionCheck<ConsistencyOptions>('inspect', CONSISTENCY_RULES);

/** A lock of any kind, by its name: `latchkey.lock('orders/42')`. Costs nothing until it is used. */
export class LockHandle<Options extends AcquireOptions = AcquireOptions, Client = SqlRunner> {
  constructor(
    readonly name: string,
    private readonly queues: QueueClient,
    private readonly requests: RequestPort,
    private readonly spec: LockSpec,
  ) {}

  /**
   * Acquires the lock, in order of arrival. The wait continues through node failures and a lost session.
   * @throws LockHeldError when `waitMs` is over; DeadlockError; UnavailableError when no node responds; the signal's
   * reason when it aborts
   */
  async acquire(options?: Options): Promise<Lock<Client>> {
    const wait = this.spec.fence?.beginWait(options, this.spec.defaults);
    const maxHoldMs = this.#maxHoldOf(options);
    const pending = this.#demand(options);
    const entry = pending instanceof Promise ? await pending : pending;
    return this.#fenced(this.#lockOn(entry, pending, maxHoldMs), entry, wait);
  }

  /** Acquires the lock if it is free now, and otherwise returns null. */
  async tryAcquire(options?: Omit<AcquireOptions, 'waitMs'> & Omit<Options, 'waitMs'>): Promise<Lock<Client> | null> {
    const maxHoldMs = this.#maxHoldOf(options);
    const immediate = withoutWait(this.#check(options ?? {}));
    const wait = this.spec.fence?.beginWait(immediate, this.spec.defaults);
    try {
      const pending = this.#obtain(immediate);
      const entry = pending instanceof Promise ? await pending : pending;
      return await this.#fenced(this.#lockOn(entry, pending, maxHoldMs), entry, wait);
    } catch (error) {
      this.#reportRefusal('tried', error);
      if (hasCode(error, 'LOCK_HELD', 'LOCK_WAIT_TIMEOUT')) return null;
      throw error;
    }
  }

  /**
   * Acquires, runs, releases. The function must watch `signal`: it aborts when the lock is lost. An error of the function is thrown
   * even if the release fails; a release that cannot be confirmed is retried in the background.
   * @throws as `acquire`; the signal's reason, with `hasRun` and `result`, if it aborted before the function ended or released the lock
   */
  async run<Result>(
    work: (context: FencedContext<Client>) => Promise<Result> | Result,
    options?: Options,
  ): Promise<Result> {
    checked('run', 'work', REQUIRED_FUNCTION, work);
    const wait = this.spec.fence?.beginWait(options, this.spec.defaults);
    const maxHoldMs = this.#maxHoldOf(options);
    const pending = this.#demand(options);
    const entry = pending instanceof Promise ? await pending : pending;
    const lock = this.#lockOn(entry, pending, maxHoldMs);
    const { fence } = this.spec;
    if (fence !== undefined) await fence.record(lock, entry, wait);
    // The client has closed since the grant.
    if (entry.loss !== null) return lock[Symbol.asyncDispose]().then(() => Promise.reject(entry.loss));
    const transaction: FencedTransaction<Client> = fence === undefined ? NO_FENCE : lock.transaction.bind(lock);
    const call = (): Promise<Result> | Result =>
      work({ signal: lock.signal, fencingToken: lock.fencingToken, lock, transaction });
    // A call that re-enters the lock stays in the context that it has.
    const around = pending === entry ? undefined : entry.around;
    const frame = { client: this.queues, entry, work: this.queues.work.add({ name: this.name, hold: entry }) };
    const running = runHolding(frame, around === undefined ? call : () => around(call));
    let result: Result;
    try {
      result = await (maxHoldMs === undefined ? running : this.#limit(running, maxHoldMs, lock, frame.work));
      refuseLazy(result);
    } catch (error) {
      const loss = HELD_BY_JOBS.has(entry) ? null : lossOf(lock);
      await lock[Symbol.asyncDispose]();
      throw loss ? afterThrow(error, loss, lock.signal) : error;
    }
    let loss = lossOf(lock);
    try {
      await lock.release();
    } catch {
      // It is retried in the background.
    }
    if (loss === null) loss = entry.unnoticedLoss;
    if (loss && !HELD_BY_JOBS.has(entry)) throw afterRun(loss, { result });
    return result;
  }

  /** Returns the `holders` and the waiters (`queue`), each with its `lease`, `owner`, `mode` and `fencingToken`. */
  async inspect(options: ConsistencyOptions = {}): Promise<WireLock> {
    return this.requests.call({
      op: 'lockInspect',
      space: 'locks',
      name: this.name,
      ...consistencyField(checkInspect(options)),
    });
  }

  /** Returns the current holds and up to 100 finished ones, newest first. */
  async history(): Promise<readonly LockHold[]> {
    return (await this.requests.call({ op: 'lockHistory', name: this.name })).holds;
  }

  /**
   * Takes the lock from its present holders, of any kind, as `latchkey unlock` does. Their processes are told, but not stopped.
   * @returns false if it had none
   * @throws PermissionDeniedError without `write` on the lock
   */
  async forceRelease(): Promise<boolean> {
    return (await this.requests.call({ op: 'forceRelease', space: 'locks', name: this.name })).released;
  }

  /**
   * Obtains the lock's entry. A re-entered hold is returned synchronously, because the outer call could release it
   * during an `await`.
   */
  #obtain(options: SemaphoreAcquireOptions = {}): HeldEntry | Promise<HeldEntry> {
    const { defaults } = this.spec;
    const request = this.#request(
      defaults === undefined ? this.#check(options) : { ...defaults, ...this.#check(options ?? {}) },
    );
    const chain = enclosingEntries(this.queues);
    const held = this.spec.reentrant ? chain.find(({ parts }) => covers(parts, request)) : undefined;
    if (held !== undefined) {
      request.signal?.throwIfAborted();
      held.assertHeld();
      return held;
    }
    const { diagnostics } = this.queues;
    if (diagnostics.hasSubscribers) return diagnostics.observe(request, (traced) => this.#ask(traced, chain));
    return this.#ask(request, chain);
  }

  /** As `#obtain`, for a caller that fails without the lock. */
  #demand(options: Options | undefined): HeldEntry | Promise<HeldEntry> {
    const pending = this.#obtain(options);
    if (pending instanceof Promise && (options?.waitMs ?? this.spec.defaults?.waitMs) === 0)
      pending.catch((error: unknown) => this.#reportRefusal('refused', error));
    return pending;
  }

  #reportRefusal(event: 'refused' | 'tried', error: unknown): void {
    this.queues.reports.refused(event, { space: 'locks', name: this.name, kind: this.spec.kind }, error);
  }

  #limit<Result>(running: Promise<Result>, maxHoldMs: number, lock: Lock<Client>, work: Work): Promise<Result> {
    return untilLimit(running, this.queues.newLimit(maxHoldMs), () => {
      work.isOverdue = true;
      return lossOf(lock) ?? null;
    });
  }

  #maxHoldOf(options: Pick<AcquireOptions, 'maxHoldMs'> | undefined): number | undefined {
    const given = options?.maxHoldMs;
    return checkMaxHold('acquire', given === undefined ? this.spec.defaults?.maxHoldMs : given);
  }

  /** @param obtained what `#obtain` returned, which is the entry itself if the call has re-entered it */
  #lockOn(entry: HeldEntry, obtained: HeldEntry | Promise<HeldEntry>, maxHoldMs: number | undefined): Lock<Client> {
    if (maxHoldMs === undefined) return new Lock(this.name, entry, undefined, this.spec.fence);
    const limit = this.queues.newLimit(maxHoldMs);
    entry.limitTo(limit);
    return new Lock(this.name, entry, obtained === entry ? limit : undefined, this.spec.fence);
  }

  #fenced(lock: Lock<Client>, entry: HeldEntry, wait: PoolWait | undefined): Lock<Client> | Promise<Lock<Client>> {
    return this.spec.fence?.record(lock, entry, wait) ?? lock;
  }

  #ask(request: EntryRequest, chain: readonly HeldEntry[]): Promise<HeldEntry> {
    return chain.length === 0 || request.waitMs === 0
      ? this.queues.acquire(request)
      : acquireNested(this.queues, request, chain, this.spec.deadlockTimeoutMs);
  }

  #check(options: SemaphoreAcquireOptions): SemaphoreAcquireOptions {
    return this.spec.kind?.mode === 'semaphore' ? checkWeighted(options) : checkAcquire(options);
  }

  #request(options: SemaphoreAcquireOptions): EntryRequest {
    const isSemaphore = this.spec.kind?.mode === 'semaphore';
    const { weight = 1 } = options;
    const kind =
      this.spec.kind &&
      Object.assign({ caller: this.queues.newCaller() }, this.spec.kind, isSemaphore ? { weight } : null);
    return entryRequest(this.name, options, kind);
  }
}

/** The options of `tryAcquire`. */
export function withoutWait(given: AcquireOptions): AcquireOptions {
  if (given.waitMs !== undefined)
    throw new InvalidArgumentError('tryAcquire() has no option "waitMs"; use acquire() to wait', {
      details: { field: 'waitMs' },
    });
  return { ...given, waitMs: 0 };
}

/** The compiler demands that every option is passed on. */
export function entryRequest(
  name: string,
  options: WaitOptions,
  kind: LockKindFields | undefined,
): EntryRequest & Record<keyof WaitOptions, unknown> {
  const { waitMs, signal, owner } = options;
  return { space: 'locks', name, waitMs, signal, owner: owner === undefined ? undefined : plainJson(owner), kind };
}

/** Converts an owner to plain JSON data, so that a Date becomes text, for example. */
function plainJson(owner: unknown): unknown {
  return fromJsonBytes(toJsonBytes(owner, 'owner'));
}
