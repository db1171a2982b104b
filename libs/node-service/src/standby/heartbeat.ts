import type { Clock, RosterView, Timer } from '@latchkey/replica';
import {
  BEAT_MS,
  CUT_OFF_MS,
  EAGER_BEAT_MS,
  QUICK_BEAT_MS,
  SILENCE_MS,
  SLOW_BEAT_MS,
  SLOW_SPELL_MS,
} from '../options/election-times.js';

export type HeartbeatParts = {
  readonly clock: Clock;
  readonly beat: () => Promise<RosterView>;
  /** See `RosterWatch.take`. */
  readonly onView: (view: RosterView, pausedMs: number | null, waitedMs: number) => void;
  readonly onError: (error: unknown) => void;
  readonly onCutOff: () => void;
  readonly isUrgent: () => boolean;
};

const ROUND_TRIP_SAMPLES = 12;

/** Runs one beat at a time, at a pace that depends on whether something is about to change. */
export class Heartbeat {
  /** No beat has succeeded for `CUT_OFF_MS`. */
  isCutOff = false;
  /** Nor has one succeeded in the time that any standby needs to notice. */
  isPresumedDead = false;
  private timer: Timer | null = null;
  private cutOffTimer: Timer | null = null;
  private isRunning = false;
  private isStopped = false;
  private isWanted = false;
  private hasFailed = false;
  private pauseMs = BEAT_MS;
  private endedAtMs: number | null = null;
  private lastDurationMs = Infinity;
  private durationsMs: readonly number[] = [];
  private slowUntilMs = -Infinity;
  private waiting: ((isRead: boolean) => void)[] = [];

  constructor(private readonly parts: HeartbeatParts) {}

  get roundTripMs(): number {
    return this.durationsMs.length < ROUND_TRIP_SAMPLES ? 0 : Math.floor(Math.min(...this.durationsMs));
  }

  get isDatabaseSlow(): boolean {
    return this.parts.clock.nowMs() < this.slowUntilMs;
  }

  /** Beats are slow, but arrive. Unlike `isDatabaseSlow`, it lasts for as long as the next one is awaited. */
  get isLagging(): boolean {
    return !this.isCutOff && this.slowUntilMs > (this.endedAtMs ?? 0);
  }

  /** Beats now, or right after the beat in flight. */
  now(): void {
    this.isWanted = true;
    if (!this.isRunning && !this.isStopped) void this.run();
  }

  /** Beats now and a few times soon after, because the database may hear of a change later than this process. */
  hurry(): void {
    this.pauseMs = EAGER_BEAT_MS;
    this.now();
  }

  /** Resolves with true after a beat that began later than this call. */
  next(): Promise<boolean> {
    if (this.isCutOff || this.isStopped) return Promise.resolve(false);
    return new Promise((resolve) => {
      // It may have to wait for the beat in flight.
      const timer = this.parts.clock.setTimer(CUT_OFF_MS + 2 * this.usualDurationMs, () => resolve(false));
      this.waiting.push((isRead) => {
        timer.cancel();
        resolve(isRead);
      });
      this.now();
    });
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
    this.cutOffTimer?.cancel();
  }

  private async run(): Promise<void> {
    const { clock, beat, onError, onCutOff } = this.parts;
    const waiting = this.waiting.splice(0);
    const startedAtMs = clock.nowMs();
    this.timer?.cancel();
    this.isRunning = true;
    this.isWanted = false;
    this.cutOffTimer ??= clock.setTimer(CUT_OFF_MS + this.usualDurationMs, () => {
      this.isCutOff = true;
      this.cutOffTimer = clock.setTimer(SILENCE_MS + BEAT_MS - CUT_OFF_MS, () => {
        this.isPresumedDead = true;
        onCutOff();
      });
      onCutOff();
    });
    const view = await beat().catch((error: unknown) => {
      if (!this.isStopped) onError(error);
      return null;
    });
    if (view !== null && !this.isStopped) this.report(view, startedAtMs);
    this.hasFailed = view === null;
    this.endedAtMs = clock.nowMs();
    this.isRunning = false;
    for (const resolve of waiting) resolve(view !== null);
    if (!this.isStopped) this.timer = clock.setTimer(this.takePauseMs(), () => this.now());
  }

  /** A steadily slow database is no reason to drop clients at each beat. A beat that publishes a change takes twice as long. */
  private get usualDurationMs(): number {
    if (this.isLagging) return Math.min(2 * Math.max(...this.durationsMs), SILENCE_MS + BEAT_MS);
    return Math.min(this.lastDurationMs, CUT_OFF_MS);
  }

  private report(view: RosterView, startedAtMs: number): void {
    const durationMs = this.parts.clock.nowMs() - startedAtMs;
    // Compared with the last, so that a dead owner is still replaced on a database that is always slow.
    const isLate = this.hasFailed || durationMs > this.lastDurationMs + BEAT_MS;
    // The first beat shares its time with the start of the process.
    if (durationMs > SLOW_BEAT_MS && this.endedAtMs !== null)
      this.slowUntilMs = this.parts.clock.nowMs() + SLOW_SPELL_MS;
    this.lastDurationMs = durationMs;
    this.durationsMs = [...this.durationsMs, durationMs].slice(-ROUND_TRIP_SAMPLES);
    this.cutOffTimer?.cancel();
    this.cutOffTimer = null;
    this.isCutOff = this.isPresumedDead = false;
    this.parts.onView(
      view,
      isLate ? null : Math.min(BEAT_MS, startedAtMs - (this.endedAtMs ?? startedAtMs)),
      durationMs,
    );
  }

  private takePauseMs(): number {
    if (this.hasFailed) return QUICK_BEAT_MS;
    if (this.isWanted) return 0;
    const { pauseMs } = this;
    this.pauseMs = Math.min(BEAT_MS, pauseMs * 2);
    return this.parts.isUrgent() ? Math.min(pauseMs, QUICK_BEAT_MS) : pauseMs;
  }
}
