import { inBackground } from '../../waiting/background.js';
import type { Around } from '../../diagnostics/events.js';
import { hasCode, LockNotHeldError } from '../../errors/latchkey-error.js';
import type { Clock, Timer } from '../../ports/clock.js';
import { leaseDeadlineMs } from '../../session/lease-deadline.js';
import type { SuspendDetector } from '../../session/suspend-detector.js';
import type { HoldRequests, HoldTime } from './hold-requests.js';

const EXTENDED_TOO_LATE =
  'was extended only after its signal had aborted; the cluster still has the hold, so call release() or resume(id)';

/** An extension that waits for a takeover is repeated after this part of the time left, or sooner. */
const REPEAT = { fraction: 0.25, maxMs: 250 };

export type HoldFacts = { readonly id: string; readonly name: string; readonly fencingToken: number };

export type HoldParts = {
  readonly clock: Pick<Clock, 'nowMs' | 'setTimer'>;
  readonly requests: Pick<HoldRequests, 'read' | 'extend' | 'release'>;
  readonly suspends: Pick<SuspendDetector, 'since'>;
  readonly ended: (state: HoldState) => void;
};

/** What one client knows of a timed hold. Its end is final, because the signal has told the application. */
export class HoldState {
  readonly id: string;
  readonly name: string;
  readonly fencingToken: number;
  /** Encloses the function of the `run` that acquired it. */
  around: Around | undefined = undefined;
  watchId = 0;
  isEnded = false;
  remainingAtEndMs = 0;
  #time: HoldTime;
  /** The lowest TTL requested since the last logged extension. A delayed copy of that request could still take effect. */
  #unsettledTtlMs = Number.POSITIVE_INFINITY;
  /** The latest revision for which requests were repeated, and their lowest TTL. Only a later revision rules out their delayed copies. */
  #repeated = { revision: 0, ttlMs: Number.POSITIVE_INFINITY };
  #timer: Timer | null = null;
  /** Null after a release: that error is created on demand. */
  #loss: Error | null = null;
  #controller: AbortController | null = null;
  #onEnded: ((loss: Error | null) => void) | null = null;
  #released: Promise<void> | null = null;
  /** Extensions and reads take turns, so that the last response is also the newest. */
  #turn: Promise<void> = Promise.resolve();

  constructor(
    private readonly parts: HoldParts,
    { id, name, fencingToken }: HoldFacts,
    time: HoldTime,
  ) {
    this.id = id;
    this.name = name;
    this.fencingToken = fencingToken;
    this.#time = time;
  }

  get remainingMs(): number {
    if (this.isEnded) return 0;
    const { sentAtMs, remainingMs } = this.#time;
    const suspendedMs = this.parts.suspends.since(sentAtMs)?.gapMs ?? 0;
    return Math.max(0, leaseDeadlineMs(sentAtMs, remainingMs) - suspendedMs - this.parts.clock.nowMs());
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (!this.isHeld() && !this.#controller.signal.aborted) this.#controller.abort(this.#whyEnded());
    return this.#controller.signal;
  }

  get ended(): AbortSignal {
    return this.signal;
  }

  get limitMs(): number {
    return this.remainingMs;
  }

  /** Whether it has ended at its TTL. */
  get isExpired(): boolean {
    return hasCode(this.#loss, 'LOCK_NOT_HELD') && this.#loss.details['reason'] === 'expired';
  }

  /** Checks the clock, because a blocked event loop delays the timer. */
  isHeld(): boolean {
    if (!this.isEnded && this.remainingMs === 0) this.#lose('expired', 'its time is up');
    return !this.isEnded;
  }

  /** Why it has ended, other than by this client's release. */
  checkLoss(): Error | null {
    return this.isHeld() ? null : this.#loss;
  }

  assertHeld(): void {
    if (!this.isHeld()) throw this.#whyEnded();
  }

  /** Sets the timer for the present deadline. */
  readonly arm = (): void => {
    this.#timer?.cancel();
    if (this.isHeld()) this.#timer = this.parts.clock.setTimer(this.remainingMs, this.arm);
  };

  whenEnded(listener: (loss: Error | null) => void): void {
    if (this.isEnded) listener(this.#loss);
    else this.#onEnded = listener;
  }

  extend(ttlMs: number | undefined): Promise<void> {
    const wasHeld = this.isHeld();
    return this.#inTurn(async () => {
      while (!(await this.#requestExtension(ttlMs))) {
        const pauseMs = Math.min(REPEAT.maxMs, this.remainingMs * REPEAT.fraction);
        await new Promise<void>((resolve) => void this.parts.clock.setTimer(Math.ceil(pauseMs), resolve));
      }
      this.assertHeld();
    }).catch((error: unknown) => {
      // The caller's own release has overtaken the extension, which then counts as made just before it.
      if (!(wasHeld && this.isEnded && this.#loss === null)) throw error;
    });
  }

  /** The hold was extended at this revision, here or elsewhere. After a failure, the known deadline stands. */
  extendedAt(revision: number): Promise<void> {
    return this.#inTurn(async () => {
      if (this.isEnded || revision <= this.#time.revision) return;
      const time = await this.parts.requests.read(this.id, this.parts.clock.nowMs() + this.remainingMs);
      if (time === null || time.revision > this.#repeated.revision) return this.#follow(time);
      this.#follow({ ...time, remainingMs: Math.min(time.remainingMs, this.#repeated.ttlMs) });
    }).catch(() => undefined);
  }

  /** Also asks the cluster after a loss: another process may have extended the hold. */
  release(): Promise<void> {
    if (this.isHeld()) this.end(null);
    this.#released ??= this.parts.requests.release(this.id).catch((error: unknown) => {
      this.#released = null;
      throw error;
    });
    return this.#released;
  }

  /** The cluster no longer has the hold. */
  gone(): void {
    if (this.isHeld()) this.#lose('ended', 'it was released elsewhere or taken away');
  }

  /** @param loss null for a release */
  end(loss: Error | null): void {
    if (this.isEnded) return;
    if (this.#onEnded !== null) this.remainingAtEndMs = Math.floor(this.remainingMs);
    this.isEnded = true;
    this.#loss = loss;
    this.#timer?.cancel();
    this.parts.ended(this);
    this.#onEnded?.(loss);
    if (this.#controller !== null) inBackground(() => this.#controller?.abort(this.#whyEnded()));
  }

  /** False if the extension has to wait for a takeover. The hold's time does not run during that, so its deadline moves. */
  async #requestExtension(ttlMs: number | undefined): Promise<boolean> {
    this.assertHeld();
    // A shorter TTL can take effect although no response arrives.
    if (ttlMs !== undefined) this.#limitTo(ttlMs);
    const onRepeat = (revision: number): void => {
      const earlierMs = revision === this.#repeated.revision ? this.#repeated.ttlMs : Number.POSITIVE_INFINITY;
      this.#repeated = { revision, ttlMs: Math.min(earlierMs, ttlMs ?? earlierMs) };
    };
    const time = await this.parts.requests.extend(this.id, { ttlMs, revision: this.#time.revision, onRepeat });
    if (time !== null && this.isExpired)
      throw new LockNotHeldError(`${this.name} ${EXTENDED_TOO_LATE}`, { details: { reason: 'expired' } });
    if (time?.unlogged === undefined) {
      this.#unsettledTtlMs = Number.POSITIVE_INFINITY;
      this.#follow(time);
      return true;
    }
    const isComplete = time.unlogged === 'complete' && time.ttlMs <= this.#unsettledTtlMs;
    const remainingMs = Math.min(time.remainingMs, this.#unsettledTtlMs);
    if (isComplete || time.sentAtMs + remainingMs > this.#time.sentAtMs + this.#time.remainingMs)
      this.#follow({ ...time, remainingMs });
    return isComplete;
  }

  #limitTo(ttlMs: number): void {
    this.#unsettledTtlMs = Math.min(this.#unsettledTtlMs, ttlMs);
    const sentAtMs = this.parts.clock.nowMs();
    if (leaseDeadlineMs(0, ttlMs) < this.remainingMs)
      this.#follow({ revision: this.#time.revision, sentAtMs, remainingMs: ttlMs });
  }

  #follow(time: HoldTime | null): void {
    if (time === null) return this.gone();
    this.#time = time;
    this.arm();
  }

  #inTurn(task: () => Promise<void>): Promise<void> {
    const result = this.#turn.then(task);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  #lose(reason: 'expired' | 'ended', text: string): void {
    this.end(new LockNotHeldError(`${this.name} is no longer held: ${text}`, { details: { reason } }));
  }

  #whyEnded(): Error {
    return this.#loss ?? new LockNotHeldError(`${this.name} is no longer held`, { details: { reason: 'released' } });
  }
}
