/** An attempt to connect ends after this long. It outlasts a resolver that tries three name servers twice. */
export const MAX_ATTEMPT_MS = 60_000;
const MAX_PER_ADDRESS = 3;

/**
 * Attempts to connect that have missed a short limit. Such a limit starts the next attempt, but does not end this one:
 * on a slow network, every attempt would miss it.
 *
 * Each address keeps its oldest attempt, which finishes first if the network is slow, and its newest ones, which finish
 * first if the oldest began during an outage.
 */
export class SlowAttempts<Attempt> {
  readonly #addresses = new Map<Attempt, string>();

  constructor(private readonly abandon: (attempt: Attempt) => void) {}

  /** Oldest first. */
  get all(): Attempt[] {
    return [...this.#addresses.keys()];
  }

  add(address: string, attempt: Attempt): void {
    this.#addresses.set(attempt, address);
    const [, ...newer] = this.all.filter((each) => this.#addresses.get(each) === address);
    for (const surplus of newer.slice(0, 1 - MAX_PER_ADDRESS)) {
      this.delete(surplus);
      this.abandon(surplus);
    }
  }

  /** Forgets an attempt that has succeeded or failed. */
  delete(attempt: Attempt): void {
    this.#addresses.delete(attempt);
  }

  abandonAll(): void {
    const { all } = this;
    this.#addresses.clear();
    for (const attempt of all) this.abandon(attempt);
  }
}
