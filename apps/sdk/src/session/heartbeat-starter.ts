import type { Clock, Timer } from '../ports/clock.js';
import type { Heartbeat } from '../ports/heartbeat.js';
import { onSharedBeat } from '../waiting/shared-beat.js';
import { DeferredHeartbeat } from './deferred-heartbeat.js';
import { RENEWALS_PER_TTL } from './lease-deadline.js';
import type { LeaseGranter } from './lease-granter.js';
import type { SessionKeeper } from './session-keeper.js';

/** The least time that a late-starting thread gets to connect and renew, without help from the event loop. */
const START_ALLOWANCE_MS = 5_000;
/** A roll-out takes a renewal as a sign that the process is no short script. */
const SCRIPT_LIFETIME_MS = 3_300;
const POLL_MS = 10;

type StarterParts = {
  readonly heartbeat: Heartbeat;
  readonly clock: Clock;
  readonly granter: LeaseGranter;
  readonly sessions: SessionKeeper;
  readonly sessionTtlMs: number;
};

/**
 * Starts a deferred heartbeat when the application first depends on its session or can observe it. Until then the session is
 * renewed over the main connection. A blocked event loop may lose it, but reads and watches do not use it.
 */
export class HeartbeatStarter {
  /** Null once the heartbeat has taken over, or if it was never deferred. */
  #deferred: DeferredHeartbeat | null;
  #isStarted: boolean;
  #timer: Timer | null = null;
  #openedAtMs = Infinity;

  constructor(private readonly parts: StarterParts) {
    this.#deferred = parts.heartbeat instanceof DeferredHeartbeat ? parts.heartbeat : null;
    this.#isStarted = this.#deferred === null;
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  open(): void {
    this.#openedAtMs = this.parts.clock.nowMs();
    // Between two renewals, a shorter session could fall below the allowance.
    if (this.parts.sessionTtlMs < 2 * START_ALLOWANCE_MS) this.start();
    // Also for a heartbeat that has started: on a busy machine, its thread may take longer than the session lasts.
    if (this.#deferred !== null) this.#scheduleRenewal();
  }

  start(): void {
    if (this.#isStarted) return;
    const session = this.parts.sessions.current;
    const minRemainingMs = Math.max(START_ALLOWANCE_MS, this.parts.sessionTtlMs / 2);
    if (session !== null && session.remainingMs < minRemainingMs) session.lose('it was replaced before its first use');
    this.#isStarted = true;
    this.#deferred?.start();
  }

  /** Starts the heartbeat for a lease of its own. One too short for the allowance waits until the heartbeat works. */
  startForLease(ttlMs: number, deadlineMs: number): Promise<void> | null {
    this.start();
    if (ttlMs >= START_ALLOWANCE_MS || this.#deferred === null) return null;
    return this.#waitWhile(() => this.#deferred?.isRenewing === false, deadlineMs);
  }

  /** Waits for the replacement of a session that was lost unused. */
  sessionReplaced(deadlineMs: number): Promise<void> {
    return this.#waitWhile(() => this.#deferred !== null && this.parts.sessions.current === null, deadlineMs);
  }

  /** Renews the session in the frame of another request, in place of its next renewal. */
  renewAlong(): void {
    const { clock, sessions, granter } = this.parts;
    if (sessions.current === null || clock.nowMs() < this.#openedAtMs + SCRIPT_LIFETIME_MS) return;
    if (this.#deferred?.isRenewing === false) this.#renew();
    else granter.reconfirm([sessions.current]);
  }

  /**
   * Call before anything is sent on a new main connection. After a takeover, a fleet's connections open one by one, and an overdue
   * renewal must not wait for the heartbeat's own.
   */
  connected(): void {
    const { sessions, sessionTtlMs, granter } = this.parts;
    const session = sessions.current;
    if (session !== null && session.remainingMs < sessionTtlMs - sessionTtlMs / RENEWALS_PER_TTL)
      granter.reconfirm([session]);
  }

  close(): void {
    this.#deferred = null;
    this.#timer?.cancel();
  }

  async #waitWhile(condition: () => boolean, deadlineMs: number): Promise<void> {
    const { clock } = this.parts;
    const untilMs = Math.min(deadlineMs, clock.nowMs() + START_ALLOWANCE_MS);
    while (condition() && clock.nowMs() < untilMs)
      await new Promise<void>((resolve) => void clock.setTimer(POLL_MS, resolve));
  }

  #scheduleRenewal(): void {
    this.#timer?.cancel();
    const { clock, sessionTtlMs } = this.parts;
    const periodMs = sessionTtlMs / RENEWALS_PER_TTL;
    // Only a session that nothing depends on yet can afford a late renewal.
    this.#timer = clock.setTimer(this.#isStarted ? periodMs : onSharedBeat(clock, periodMs), () => this.#renew());
  }

  #renew(): void {
    if (this.#deferred?.isRenewing !== false) return this.close();
    this.#scheduleRenewal();
    this.parts.granter.reconfirm();
  }
}
