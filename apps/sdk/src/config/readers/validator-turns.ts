import type { Clock } from '../../ports/clock.js';
import type { Sleeps } from '../../waiting/sleeps.js';

/** After validators have blocked the process for this long, it gets a turn for its messages. */
const MAX_BLOCKED_MS = 50;

/** Runs the validators of one client. Synchronous ones would add up, until a node takes the process for a frozen one. */
export class ValidatorTurns {
  #blockedMs = 0;
  #pause: Promise<unknown> | null = null;

  /** @param onPause the validators have taken a while, and are getting on */
  constructor(
    private readonly parts: { readonly clock: Pick<Clock, 'nowMs'>; readonly sleeps: Sleeps },
    private readonly onPause: () => void,
  ) {}

  /** @param validate must not throw synchronously */
  run<Result>(validate: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    if (this.#pause !== null) return this.#pause.then(() => this.run(validate, signal));
    const { clock, sleeps } = this.parts;
    const startedAtMs = clock.nowMs();
    const result = validate();
    this.#blockedMs += clock.nowMs() - startedAtMs;
    if (this.#blockedMs >= MAX_BLOCKED_MS) {
      this.#blockedMs = 0;
      this.#pause = sleeps.sleep(1).then(() => (this.#pause = null));
      this.onPause();
    }
    return result;
  }
}
