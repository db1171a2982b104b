import type { Clock, Timer } from '@latchkey/replica';
import type { AuthReader, StateReader } from '@latchkey/state-machine';

/**
 * The longest wait before expiry is checked again. It follows the wall clock, which may jump, whereas timers are
 * monotonic.
 */
const MAX_EXPIRY_WAIT_MS = 500;

/** Tells listeners when a caller may have lost access: credentials or roles have changed, or a token has expired. */
export class AccessChanges {
  private readonly listeners = new Set<() => void>();
  private seen: AuthReader | null = null;
  private seenCount = 0;
  private timer: Timer | null = null;
  /** When the timer announces; minus infinity after `stop`. */
  private nextMs = Infinity;

  constructor(
    private readonly reader: Pick<StateReader, 'auth'>,
    private readonly clock: Clock,
  ) {}

  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** To be called after every applied entry and replaced state, before watches get its events. */
  check(): void {
    const { auth } = this.reader;
    if (!auth.isEnabled || (auth === this.seen && auth.changeCount === this.seenCount)) return;
    this.seen = auth;
    this.seenCount = auth.changeCount;
    this.announce();
  }

  /**
   * Announces at this time or earlier. Call it whenever a token is found valid. An announcement forgets all such times, and
   * the listeners' checks bring back those of the tokens still in use. So a login that is no longer used expires for free.
   */
  expect(expiresAtMs: number): void {
    if (expiresAtMs === 0 || expiresAtMs >= this.nextMs) return;
    this.nextMs = expiresAtMs;
    this.timer?.cancel();
    this.announceAt(expiresAtMs);
  }

  stop(): void {
    this.nextMs = -Infinity;
    this.timer?.cancel();
  }

  private announce(): void {
    const nowMs = this.clock.wallTimeMs();
    this.timer?.cancel();
    if (this.nextMs > -Infinity) this.nextMs = Infinity;
    for (const { expiresAtMs } of this.reader.auth.credentials.all.values())
      if (expiresAtMs > nowMs) this.expect(expiresAtMs);
    for (const listener of [...this.listeners]) listener();
  }

  private announceAt(atMs: number): void {
    const { clock } = this;
    const waitMs = Math.max(1, Math.min(atMs - clock.wallTimeMs(), MAX_EXPIRY_WAIT_MS));
    this.timer = clock.setTimer(waitMs, () => (clock.wallTimeMs() >= atMs ? this.announce() : this.announceAt(atMs)));
  }
}
