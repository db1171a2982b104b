import { MAX_LEASE_TTL_MS, MIN_LEASE_TTL_MS } from '@latchkey/contracts';
import { InvalidArgumentError } from '../../errors/latchkey-error.js';
import { NO_FENCE, type LockFence } from '../../fencing/lock-fence.js';
import type { SqlRunner } from '../../fencing/sql-runner.js';
import { CHECKED_LATER, optionCheck } from '../../options/option-checks.js';
import type { HoldState } from './hold-state.js';

export type ExtendOptions = {
  /** The new TTL, which may be shorter: 100 to 86,400,000. Default: the hold's present one. */
  readonly ttlMs?: number | undefined;
};

const checkExtend = optionCheck<ExtendOptions>('extend', { ttlMs: CHECKED_LATER });

/** @throws InvalidArgumentError */
export function checkTtl(call: string, ttlMs: number): void {
  if (Number.isInteger(ttlMs) && ttlMs >= MIN_LEASE_TTL_MS && ttlMs <= MAX_LEASE_TTL_MS) return;
  throw new InvalidArgumentError(
    `${call}() takes { ttlMs }, an integer from ${MIN_LEASE_TTL_MS} to ${MAX_LEASE_TTL_MS} (24 hours)`,
    { details: { field: 'ttlMs' } },
  );
}

/** A timed lock that is held, until its time is up or some process releases it. It outlives its client. */
export class TimedHold<Client = SqlRunner> implements AsyncDisposable {
  /** Lets another process of the same identity `resume` this hold, and no later one. */
  readonly id: string;
  /** From the same sequence as the tokens of `lock(name)`. An extension keeps it. */
  readonly fencingToken: number;
  readonly #state: HoldState;
  readonly #fence: LockFence | undefined;

  constructor(
    readonly name: string,
    state: HoldState,
    fence?: LockFence,
  ) {
    this.id = state.id;
    this.fencingToken = state.fencingToken;
    this.#state = state;
    this.#fence = fence;
  }

  /** How long the hold can be relied on without an extension; 0 once it has ended. */
  get remainingMs(): number {
    return this.#state.remainingMs;
  }

  /**
   * Aborts just before the time is up, on `release()`, and when the client closes. It follows an extension or a release by
   * another process as soon as this client is notified. Its reason is the error.
   */
  get signal(): AbortSignal {
    return this.#state.signal;
  }

  /**
   * Checks the deadline locally, without a request.
   * @throws LockNotHeldError; ClientClosedError after `close()`
   */
  assertHeld(): void {
    this.#state.assertHeld();
  }

  /**
   * Starts the hold's time again from now. It also resolves if this client releases the hold while the extension is in flight.
   * @throws LockNotHeldError if the hold has ended; UnavailableError if no node confirmed the extension in time
   */
  async extend(options: ExtendOptions = {}): Promise<void> {
    // Redlock's `extend(5000)` must not pass for an extension by the present TTL.
    const ttlMs = typeof options === 'object' ? checkExtend(options).ttlMs : Number.NaN;
    if (ttlMs !== undefined) checkTtl('extend', ttlMs);
    await this.#state.extend(ttlMs);
  }

  /**
   * For a lock with a `fence`: `fencedWrite` with that database, the lock's name and its token. The transaction ends with the hold.
   * @throws as `fencedWrite`; InvalidArgumentError without a `fence`
   */
  transaction<Result>(callback: (client: Client) => Promise<Result>): Promise<Result> {
    return this.#fence?.transaction(this.#state, callback, arguments[1]) ?? NO_FENCE();
  }

  /**
   * Ends the hold for every process that shares it. It is safe to call again, or after the hold has ended.
   * @throws UnavailableError if no node confirmed the release in time; it is retried in the background
   */
  release(): Promise<void> {
    return this.#state.release();
  }

  /** Never throws: a failing release must not hide an error of the block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => undefined);
  }
}
