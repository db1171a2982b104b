import { SessionLostError } from '../errors/latchkey-error.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { RenewalClock } from '../ports/heartbeat.js';
import { JEOPARDY_FRACTION, leaseDeadlineMs } from './lease-deadline.js';
import { RECONFIRM_MS, type SuspendDetector } from './suspend-detector.js';

export type KeptLeaseParts = {
  readonly id: string;
  readonly ttlMs: number;
  /** Send time of the request that granted it. */
  readonly grantedAtMs: number;
  readonly renewals: RenewalClock;
  readonly clock: Clock;
  readonly suspends: SuspendDetector;
  readonly inJeopardy: (lease: KeptLease) => void;
};

/**
 * A lease as the client sees it. `lost` is final: a renewal that is acknowledged afterwards changes nothing, because
 * the callers that relied on the lease have been told by then.
 */
export class KeptLease {
  readonly id: string;
  readonly ttlMs: number;
  /** Whether it was lost with time left, as after a stall. The cluster may then keep it for that time. */
  wasLostEarly = false;
  #state: 'live' | 'lost' | 'ended' = 'live';
  #timer: Timer | null = null;
  #jeopardyReported = false;
  #confirmedAtMs: number;
  #loss: SessionLostError | null = null;
  #whenLost: ((error: SessionLostError) => void)[] = [];
  #whenEnded: () => void = () => undefined;

  constructor(private readonly parts: KeptLeaseParts) {
    this.id = parts.id;
    this.ttlMs = parts.ttlMs;
    this.#confirmedAtMs = parts.grantedAtMs;
    this.#arm();
  }

  /**
   * Whether the lease is neither lost nor ended, checked against the clock now. While it is reconfirmed after a
   * suspend, it is live but `remainingMs` may be 0.
   */
  get isLive(): boolean {
    if (this.#state === 'live' && this.#lossMs() <= this.parts.clock.nowMs()) this.lose('it was not renewed in time');
    return this.#state === 'live';
  }

  /** How long it can still be relied on without another renewal. */
  get remainingMs(): number {
    if (this.#state !== 'live') return 0;
    const renewedAtMs = this.#lastRenewalMs();
    const suspendedMs = this.parts.suspends.since(renewedAtMs)?.gapMs ?? 0;
    return Math.max(0, leaseDeadlineMs(renewedAtMs, this.ttlMs) - suspendedMs - this.parts.clock.nowMs());
  }

  /** The cluster keeps the lease at least until then. It is fixed when the lease is lost. */
  get earliestExpiryMs(): number {
    return this.#lastRenewalMs() + this.ttlMs;
  }

  /** Renews at once, and sets the timer again: a suspend brings the deadline forward. */
  async reconfirm(renew: () => Promise<unknown>): Promise<void> {
    if (!this.isLive) return;
    this.#timer?.cancel();
    this.#arm();
    const sentAtMs = this.parts.clock.nowMs();
    await renew();
    this.#confirmedAtMs = Math.max(this.#confirmedAtMs, sentAtMs);
  }

  /** The error for the callers that relied on the lease. Null unless it is lost. */
  get loss(): SessionLostError | null {
    return this.#loss;
  }

  /** Called once, when the lease is lost; not when it is ended by its owner. */
  onLost(callback: (error: SessionLostError) => void): void {
    this.#whenLost.push(callback);
  }

  /** Called once, when its owner ends it. */
  onEnded(callback: () => void): void {
    this.#whenEnded = callback;
  }

  lose(reason: string): void {
    if (this.#state !== 'live') return;
    this.wasLostEarly = this.remainingMs > 0;
    this.#state = 'lost';
    this.#confirmedAtMs = this.#lastRenewalMs();
    this.#timer?.cancel();
    const error = new SessionLostError(`lease ${this.id} is lost: ${reason}`, { details: { lease: this.id } });
    this.#loss = error;
    const callbacks = this.#whenLost;
    this.#whenLost = [];
    for (const callback of callbacks) callback(error);
  }

  /** Marks the lease as ended by its owner. */
  end(): void {
    this.#timer?.cancel();
    this.#whenLost = [];
    if (this.#state !== 'live') return;
    this.#state = 'ended';
    this.#whenEnded();
  }

  #lastRenewalMs(): number {
    return Math.max(this.#confirmedAtMs, this.parts.renewals.lastSentAtMs());
  }

  /** When it counts as lost, unless it is renewed. */
  #lossMs(): number {
    const renewedAtMs = this.#lastRenewalMs();
    const deadlineMs = leaseDeadlineMs(renewedAtMs, this.ttlMs);
    const jump = this.parts.suspends.since(renewedAtMs);
    if (jump === null) return deadlineMs;
    const wallDeadlineMs = deadlineMs - jump.gapMs;
    return wallDeadlineMs > jump.atMs ? wallDeadlineMs : Math.min(deadlineMs, jump.atMs + RECONFIRM_MS);
  }

  #arm(): void {
    const deadlineMs = this.#lossMs();
    const wakeMs = this.#jeopardyReported ? deadlineMs : Math.min(deadlineMs, this.#jeopardyMs());
    this.#timer = this.parts.clock.setTimer(Math.max(0, wakeMs - this.parts.clock.nowMs()), () => this.#check());
  }

  #jeopardyMs(): number {
    return this.#lastRenewalMs() + this.ttlMs * JEOPARDY_FRACTION;
  }

  #check(): void {
    if (!this.isLive) return;
    const inJeopardy = this.parts.clock.nowMs() >= this.#jeopardyMs();
    if (inJeopardy && !this.#jeopardyReported) this.parts.inJeopardy(this);
    this.#jeopardyReported = inJeopardy;
    if (this.#state === 'live') this.#arm();
  }
}
