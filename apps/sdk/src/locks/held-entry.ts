import type { LockKindFields, WireQueueSpace } from '@latchkey/contracts';
import { inBackground } from '../waiting/background.js';
import type { Around } from '../diagnostics/events.js';
import { hasCode, LockNotHeldError, SessionLostError } from '../errors/latchkey-error.js';
import type { KeptLease } from '../session/kept-lease.js';
import type { HoldLimit } from './hold-limit.js';

export type HeldEntryParts = {
  readonly space: WireQueueSpace;
  readonly name: string;
  readonly kind: LockKindFields | undefined;
  readonly lease: KeptLease;
  readonly fencingToken: number;
  /** Absent for the entry of a timed lock, behind which no caller waits in this client. */
  readonly grantedAtMs?: number;
  readonly owner?: unknown;
  /** Removes the queue entry on the cluster. */
  readonly giveBack: (entry: HeldEntry) => Promise<void>;
  /** Called when the entry is lost, for any reason. */
  readonly lost: (entry: HeldEntry) => void;
  readonly releasedAfterLoss: (entry: HeldEntry) => void;
};

/**
 * A queue entry that was granted: what a lock and a leadership have in common. Its owner ends it when the lease is
 * lost.
 */
export class HeldEntry {
  readonly fencingToken: number;
  /** Its position among the client's held entries. */
  index = -1;
  /** How many `Lock` objects share it through re-entrance. */
  users = 0;
  /** Encloses the function of the `run` that acquired it. */
  around: Around | undefined = undefined;
  #onEnded: ((loss: Error | null) => void) | null = null;
  /** Set if the release has shown that the entry may have been lost before this client heard of it. */
  unnoticedLoss: Error | null = null;
  /** `stopped`: its holder is told as at a loss, but the cluster keeps the entry until the release. */
  #state: 'held' | 'stopped' | 'released' | 'lost' = 'held';
  #wasUnconfirmed = false;
  /**
   * Why the entry was lost. Null after a release: that error is created on demand, because its stack trace costs more
   * than the rest of a release.
   */
  #loss: Error | null = null;
  #controller: AbortController | null = null;
  #ended: AbortController | null = null;
  #released: Promise<void> | null = null;
  /** Of the call that acquired it, and of those that have re-entered it. */
  #limits: HoldLimit[] | null = null;

  constructor(readonly parts: HeldEntryParts) {
    this.fencingToken = parts.fencingToken;
  }

  /** Aborts when the entry is lost or released, with an error as its reason. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#state !== 'held' && !this.#controller.signal.aborted) this.#controller.abort(this.#whyEnded());
    return this.#controller.signal;
  }

  get name(): string {
    return this.parts.name;
  }

  /** Like `signal`, but `askToStop` does not abort it. */
  get ended(): AbortSignal {
    this.#ended ??= new AbortController();
    if (this.#state !== 'held') this.#ended.abort(this.#whyEnded());
    return this.#ended.signal;
  }

  /** The time until `maxHoldMs`, or Infinity. */
  get limitMs(): number {
    return this.#state === 'held' ? Math.min(...(this.#limits ?? []).map(({ remainingMs }) => remainingMs)) : 0;
  }

  get isReleased(): boolean {
    return this.#state === 'released';
  }

  /** Why it has ended, other than by its release. It does not read the clock. */
  get loss(): Error | null {
    return this.#loss;
  }

  /** Like `loss`, but checks the deadlines, whose timers a blocked event loop delays. */
  checkLoss(): Error | null {
    if (this.#state === 'released' || this.remainingMs > 0) return null;
    this.#hearOfLoss();
    this.#wasUnconfirmed = this.#state === 'held';
    return this.#loss;
  }

  /** A session that merely runs out during the release says nothing about the time before it. */
  releaseFailed(error: unknown): void {
    const isTaken =
      hasCode(error, 'LOCK_NOT_HELD', 'LEASE_NOT_FOUND') ||
      (hasCode(error, 'SESSION_LOST') && this.parts.lease.wasLostEarly);
    if (error instanceof Error && (isTaken || this.#wasUnconfirmed))
      this.unnoticedLoss = new LockNotHeldError(`${this.parts.name} may have been lost before its release`, {
        cause: error,
      });
  }

  get remainingMs(): number {
    if (this.#state !== 'held') return 0;
    const { remainingMs } = this.parts.lease;
    return this.#limits?.reduce((least, limit) => Math.min(least, limit.remainingMs), remainingMs) ?? remainingMs;
  }

  /** @throws SessionLostError past the deadline, LockNotHeldError after release or when it was taken away */
  assertHeld(): void {
    if (this.remainingMs > 0) return;
    this.#hearOfLoss();
    if (this.#state === 'held' && this.parts.lease.isLive) {
      throw new SessionLostError(
        `${this.parts.name} may be lost: the system was suspended or its clock jumped, and the session is not yet confirmed`,
        { retry: 'safe', details: { lease: this.parts.lease.id, reason: 'unconfirmed' } },
      );
    }
    throw this.#whyEnded();
  }

  /**
   * Sets the single listener for the entry's end, and calls it at once if the entry has ended. Cheaper than `signal`,
   * which creates an error for each release.
   */
  whenEnded(listener: (loss: Error | null) => void): void {
    if (this.#state === 'held') this.#onEnded = listener;
    else listener(this.#loss);
  }

  /** Releases the entry. A second call has the same result as the first. Releasing a lost entry is not an error. */
  release(): Promise<void> {
    if (this.#released === null) this.#hearOfLoss();
    if (this.#released !== null) return this.#released;
    if (this.#state === 'lost') {
      this.parts.releasedAfterLoss(this);
      return (this.#released = Promise.resolve());
    }
    if (this.#state === 'stopped') {
      this.#tellOfLoss(this.#whyEnded());
      return (this.#released = this.parts.giveBack(this));
    }
    if (this.#state !== 'held') return Promise.resolve();
    this.#state = 'released';
    this.#cancelLimits();
    this.#onEnded?.(null);
    this.#controller?.abort(this.#whyEnded());
    this.#ended?.abort(this.#whyEnded());
    this.#released = this.parts.giveBack(this);
    return this.#released;
  }

  /** Aborts the signal, but keeps the entry, so that its holder can finish. */
  askToStop(reason: unknown): void {
    if (!this.signal.aborted) this.#controller?.abort(reason);
  }

  /** Ends the entry at the limit, unless that is cancelled before. */
  limitTo(limit: HoldLimit): void {
    if (this.#state !== 'held') return;
    this.#limits = [...(this.#limits ?? []).filter(({ remainingMs }) => remainingMs !== Infinity), limit];
    limit.whenReached(() => this.#hearOfLoss());
  }

  /** Tells the holder that the hold is over, but keeps others out until it releases the entry. */
  stop(error: Error): void {
    if (this.#state !== 'held') return;
    this.#state = 'stopped';
    this.#tell(error);
  }

  lose(error: Error): void {
    if (this.#state !== 'held' && this.#state !== 'stopped') return;
    this.#tellOfLoss(error);
    this.parts.lost(this);
  }

  /** Ends the hold of a holder that may hang. As after a forced release, it is told first, and need not wait for the cluster. */
  giveUp(reason: Error): void {
    if (this.#state !== 'held' && this.#state !== 'stopped') return;
    this.#tellOfLoss(reason);
    this.#released = Promise.resolve();
    this.parts.giveBack(this).catch(() => undefined);
  }

  #tellOfLoss(error: Error): void {
    this.#state = 'lost';
    this.#cancelLimits();
    if (this.#loss === null) this.#tell(error);
  }

  #tell(error: Error): void {
    this.#loss = error;
    this.#onEnded?.(error);
    inBackground(() => {
      this.#controller?.abort(error);
      this.#ended?.abort(error);
    });
  }

  #cancelLimits(): void {
    if (this.#limits !== null) for (const limit of this.#limits) limit.cancel();
  }

  /**
   * Ends the entry now if its lease is lost or its limit is reached. A lost lease ends its entries one by one, and a
   * listener of the first may already query the next.
   */
  #hearOfLoss(): void {
    const { lease } = this.parts;
    if (!lease.isLive && lease.loss !== null) this.lose(lease.loss);
    const reached = this.#limits?.find(({ remainingMs }) => remainingMs === 0);
    if (reached !== undefined) this.giveUp(reached.errorFor([this.parts.name, ...(this.parts.kind?.otherNames ?? [])]));
  }

  #whyEnded(): Error {
    return this.#loss ?? new LockNotHeldError(`${this.parts.name} is no longer held`);
  }
}
