import { InvalidArgumentError, LockNotHeldError } from '../errors/latchkey-error.js';
import type { Clock } from '../ports/clock.js';
import { inBackground } from '../waiting/background.js';
import type { Sleeps } from '../waiting/sleeps.js';

/** The longest delay of a timer in Node. */
const MAX_SLEEP_MS = 2 ** 31 - 1;

/**
 * Returns `maxHoldMs`, or undefined for no limit.
 * @throws InvalidArgumentError
 */
export function checkMaxHold(call: string, given: unknown): number | undefined {
  if (given === undefined || given === Infinity) return undefined;
  if (typeof given === 'number' && given > 0) return given;
  throw new InvalidArgumentError(
    `${call}(): maxHoldMs must be a number of milliseconds above 0, or Infinity for no limit`,
    { details: { field: 'maxHoldMs' } },
  );
}

/** The time that `maxHoldMs` leaves a hold. */
export class HoldLimit {
  readonly #deadlineMs: number;
  readonly #cancelled = new AbortController();

  constructor(
    private readonly limitMs: number,
    private readonly time: { readonly clock: Clock; readonly sleeps: Sleeps },
  ) {
    this.#deadlineMs = time.clock.nowMs() + limitMs;
  }

  get remainingMs(): number {
    return this.#cancelled.signal.aborted ? Infinity : Math.max(0, this.#deadlineMs - this.time.clock.nowMs());
  }

  /** Calls back at the limit. It sleeps, because the clock of Nest's testing module stands still for a bare timer. */
  whenReached(callback: () => void): void {
    void inBackground(async () => {
      while (this.remainingMs > 0)
        if (!(await this.time.sleeps.sleep(Math.min(this.remainingMs, MAX_SLEEP_MS), this.#cancelled.signal))) return;
      callback();
    });
  }

  cancel(): void {
    // With a reason, the abort builds no error.
    this.#cancelled.abort(null);
  }

  /** The reason for the signal of a hold that the limit has ended. */
  errorFor(names: readonly string[]): LockNotHeldError {
    const message = `${names.map((name) => JSON.stringify(name)).join(', ')} was released at its maxHoldMs of ${this.limitMs}`;
    return new LockNotHeldError(message, { details: { reason: 'maxHoldMs' } });
  }
}
