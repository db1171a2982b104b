import { LockNotHeldError } from '../errors/latchkey-error.js';
import { NO_FENCE, type LockFence } from '../fencing/lock-fence.js';
import type { SqlRunner } from '../fencing/sql-runner.js';
import type { HeldEntry } from './held-entry.js';
import type { HoldLimit } from './hold-limit.js';

/** What ended the hold before its `Lock` was released. Null while it is held, and undefined if it was released in time. */
export let lossOf: (lock: Lock<unknown>) => Error | null | undefined;

/** A lock that is held, until `release()`, the end of `await using`, the loss of the session, `maxHoldMs`, or a forced release. */
export class Lock<Client = SqlRunner> implements AsyncDisposable {
  #isReleased = false;
  #lossAtRelease: Error | undefined = undefined;

  static {
    lossOf = (lock) => (lock.#isReleased ? lock.#lossAtRelease : lock.entry.checkLoss());
  }

  constructor(
    readonly name: string,
    private readonly entry: HeldEntry,
    /** The limit of a call that has re-entered the hold. It ends with that call. */
    private readonly ownLimit?: HoldLimit,
    private readonly fence?: LockFence,
  ) {
    entry.users += 1;
  }

  /** Grows with every grant of this lock and is never reused: pass it to the resource that the lock protects (`guardFence`). */
  get fencingToken(): number {
    return this.entry.fencingToken;
  }

  /** How long the lock can be relied on without another renewal; 0 once it has ended. */
  get remainingMs(): number {
    return this.#isReleased ? 0 : this.entry.remainingMs;
  }

  /**
   * Aborts when the lock is lost, before the cluster can grant it to another caller, at `close()`, and when it is released. After a forced release, it aborts as soon as
   * this client is notified. Its reason is the error.
   */
  get signal(): AbortSignal {
    return this.entry.signal;
  }

  /**
   * Checks the session's deadline locally, without a request.
   * @throws SessionLostError if another caller may hold the lock; LockNotHeldError after a release, a forced release or `maxHoldMs`;
   * ClientClosedError after `close()`
   */
  assertHeld(): void {
    this.entry.assertHeld();
    if (this.#isReleased) throw new LockNotHeldError(`${this.name} is not held any more`);
  }

  /**
   * For a lock with a `fence`: `fencedWrite` with that database, the lock's name and its token. The transaction ends with the hold.
   * @throws as `fencedWrite`; InvalidArgumentError without a `fence`
   */
  transaction<Result>(callback: (client: Client) => Promise<Result>): Promise<Result> {
    return this.fence?.transaction(this.entry, callback, arguments[1]) ?? NO_FENCE();
  }

  /**
   * Releases the lock; the next waiter holds it when this resolves. It is safe to call again, or after the lock was lost.
   * A re-entered lock is released by the last of its users.
   * @throws UnavailableError, OutcomeUnknownError if no node confirmed the release in time; it is retried in the background
   */
  release(): Promise<void> {
    const { entry } = this;
    const isFirst = !this.#isReleased;
    if (isFirst) entry.users -= 1;
    this.#isReleased = true;
    this.ownLimit?.cancel();
    const released = entry.users === 0 ? entry.release() : Promise.resolve();
    if (isFirst) this.#lossAtRelease = entry.loss ?? undefined;
    return released;
  }

  /** Never throws: a failing release must not hide an error of the block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release().catch(() => undefined);
  }
}
