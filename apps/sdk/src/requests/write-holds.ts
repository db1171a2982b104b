import type { PendingRequest } from './pending-request.js';

/** Keeps writes in the outbox while something else has to happen first. Their deadlines keep running. */
export class WriteHolds {
  readonly #holds = new Set<{ readonly afterId: number }>();
  #afterId = Infinity;

  constructor(private readonly flush: () => void) {}

  /** Holds the writes with a higher id until the returned function is called. */
  add(afterId: number): () => void {
    const hold = { afterId };
    this.#holds.add(hold);
    this.#afterId = Math.min(this.#afterId, afterId);
    return () => {
      if (!this.#holds.delete(hold)) return;
      this.#afterId = Math.min(...Array.from(this.#holds, (each) => each.afterId));
      this.flush();
    };
  }

  /** Releases and renewals never wait, because other clients or a lease depend on them. */
  covers({ id, kind, request: { op } }: PendingRequest): boolean {
    if (id <= this.#afterId || op === 'release') return false;
    return kind === 'sessionWrite' || kind === 'leaseWrite' || op === 'leaseRevoke';
  }
}
