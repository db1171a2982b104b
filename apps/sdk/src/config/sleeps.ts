import type { Clock } from '../ports/clock.js';

/** Pauses between polls. They end with the client, so that none keeps the process alive after `close()`. */
export class Sleeps {
  readonly #wakers = new Set<() => void>();
  #isClosed = false;

  constructor(private readonly clock: Clock) {}

  get count(): number {
    return this.#wakers.size;
  }

  /** Resolves after `delayMs`, or as soon as the signal aborts or the client closes. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    if (this.#isClosed || signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#wakers.delete(wake);
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      const timer = this.clock.setTimer(delayMs, wake);
      this.#wakers.add(wake);
      signal?.addEventListener('abort', wake);
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const wake of this.#wakers) wake();
  }
}
