import { unlessAborted } from '../waiting/races.js';
import type { Sleeps } from '../waiting/sleeps.js';
import { DenseSet } from '../work/dense-set.js';
import { ClientClosedError, UnavailableError } from '../errors/latchkey-error.js';
import { enclosingFrames, type Frame } from './call-chain.js';
import type { EntryRequest } from './entry-request.js';
import type { HeldEntry } from './held-entry.js';
import { listenForAbort, stopListening } from '../waiting/shared-signal.js';
import type { StartedWork } from '../work/started-work.js';

/**
 * How long a call may wait for a lock during a shutdown: long enough for an accepted request to get a free lock, and
 * short enough that a busy lock does not hold up the shutdown.
 */
export const SHUTDOWN_WAIT_MS = 2_000;

export const shuttingDown = (lockName?: string): UnavailableError =>
  new UnavailableError(`${lockName === undefined ? '' : `${lockName}: `}the application is shutting down`);

/** One caller's wait for a lock or a leadership. It has no signal of its own, which would slow down every acquire. */
export class Wait {
  index = -1;
  readonly frames: readonly Readonly<Frame>[] = enclosingFrames();
  /** Set once the caller has given up. */
  givenUp: { readonly reason: unknown } | null = null;
  granted: HeldEntry | null = null;
  /** Cancels the request in flight. */
  cancel: (() => void) | null = null;

  constructor(
    readonly request: EntryRequest,
    private readonly reject: (reason: unknown) => void,
  ) {}

  giveUp(reason: unknown): void {
    this.givenUp ??= { reason };
    this.reject(reason);
    this.cancel?.();
  }

  throwIfGivenUp(): void {
    if (this.givenUp !== null) throw this.givenUp.reason;
  }
}

/** The callers that wait for a lock. Their signal or a shutdown makes them give up, and a late grant is then released. */
export class LockWaits {
  readonly all: DenseSet<Wait> = new DenseSet();
  #allowedMs: (() => number) | null = null;
  #isClosed = false;

  constructor(
    private readonly work: StartedWork,
    private readonly sleeps: Sleeps,
  ) {}

  begin(request: EntryRequest, acquire: (wait: Wait) => Promise<HeldEntry>): Promise<HeldEntry> {
    const { signal } = request;
    if (signal?.aborted === true) return Promise.reject(signal.reason);
    if (this.#isClosed) return Promise.reject(new ClientClosedError());
    return new Promise((resolve, reject) => {
      const onAbort = (): void => wait.giveUp(signal?.reason);
      const end = (): void => {
        this.all.delete(wait);
        stopListening(signal, onAbort);
      };
      const fail = (reason: unknown): void => {
        end();
        reject(reason);
      };
      const wait = new Wait(request, fail);
      const allowedMs = this.#allowedMs?.() ?? Infinity;
      if (allowedMs <= 0 && !wait.frames.some(({ work }) => this.work.has(work))) return resolve(this.#refuse(request));
      this.all.add(wait);
      listenForAbort(signal, onAbort);
      if (allowedMs !== Infinity) void this.#cutShort(wait, allowedMs);
      acquire(wait).then((entry) => {
        end();
        if (wait.givenUp === null) resolve((wait.granted = entry));
        else entry.release().catch(() => undefined);
      }, fail);
    });
  }

  /**
   * Limits present and future waits, except those inside running work. Null lifts the limit.
   * @param allowedMs how long a call that begins now may wait; at 0, it is refused
   */
  limit(allowedMs: (() => number) | null): void {
    this.#allowedMs = allowedMs;
    if (allowedMs !== null) for (const wait of this.all) void this.#cutShort(wait, allowedMs());
  }

  close(): void {
    this.#isClosed = true;
    for (const wait of this.all) wait.giveUp(new ClientClosedError());
  }

  async #cutShort(wait: Wait, allowedMs: number): Promise<void> {
    if (wait.request.space === 'elections') return;
    if (allowedMs > 0) await this.sleeps.sleep(allowedMs);
    for (const { work } of wait.frames) if (this.work.has(work)) await work.ended();
    if (this.all.has(wait)) wait.giveUp(shuttingDown(wait.request.name));
  }

  /** As late as for a busy lock, so that a caller that retries at once cannot starve the work that still runs. */
  async #refuse({ name, waitMs = Infinity, signal }: EntryRequest): Promise<never> {
    await unlessAborted(this.sleeps.sleep(Math.min(waitMs, SHUTDOWN_WAIT_MS)), signal);
    throw shuttingDown(name);
  }
}
