import { inBackground } from '../waiting/background.js';
import { onSharedBeat } from '../waiting/shared-beat.js';
import { hasCode } from '../errors/latchkey-error.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { RequestPort } from '../requests/request-port.js';

/** How often a client with `live` objects has the cluster confirm them. */
export const PROOF_INTERVAL_MS = 3_000;
/** A process that has run no tick for this long was frozen, suspended or blocked. */
export const PAUSE_MS = 1_500;
/** Any client may ask for a lease that does not exist. */
const UNUSED_LEASE_ID = '7fffffffffffffff';
const TICK_MS = 500;
/** A shorter time without a leader is a move to another node, and a smaller step of the wall clock is no suspend. */
const NEGLIGIBLE_MS = 250;

/** Knows when a client's watches may have missed changes, and confirms that its node is up to date. Times are those of `nowMs`. */
export class ClusterContact {
  /** When the watches last had to resume, after which they may have a backlog. */
  resumedAtMs: number = -Infinity;
  /** Called when a confirmation is requested, so that other requests can share its frame. */
  onConfirming: (() => void) | null = null;
  #gapEndMs = -Infinity;
  #cutOffAtMs: number | null = null;
  #ranAtMs = -Infinity;
  #suspendedMs = 0;
  #wallOffsetMs = Infinity;
  #confirmation: { readonly askedAtMs: number; readonly done: Promise<number> } | null = null;
  #periodStartMs = 0;
  #timer: Timer | null = null;
  readonly #followers = new Set<() => void>();

  constructor(
    private readonly requests: RequestPort,
    private readonly clock: Clock,
  ) {}

  get hasLeader(): boolean {
    return this.#cutOffAtMs === null;
  }

  /** Monotonic time that includes suspends. Reading it finds a pause, because the application may run before any timer. */
  nowMs(): number {
    const wallMs = this.clock.wallMs?.();
    const monotonicMs = this.clock.nowMs();
    const offsetMs = (wallMs ?? monotonicMs) - monotonicMs;
    if (offsetMs - this.#wallOffsetMs > NEGLIGIBLE_MS) this.#suspendedMs += offsetMs - this.#wallOffsetMs;
    this.#wallOffsetMs = offsetMs;
    const nowMs = monotonicMs + this.#suspendedMs;
    if (nowMs - this.#ranAtMs >= PAUSE_MS) this.#ranAtMs = this.#gapEndMs = this.resumedAtMs = nowMs;
    return nowMs;
  }

  /** Whether the process has run and has had a leader from then until the last `nowMs`. */
  isUnbrokenSince(atMs: number): boolean {
    return this.hasLeader && atMs >= this.#gapEndMs;
  }

  leaderKnown(isKnown: boolean): void {
    if (isKnown === this.hasLeader) return;
    const nowMs = (this.resumedAtMs = this.nowMs());
    if (nowMs - (this.#cutOffAtMs ?? nowMs) > NEGLIGIBLE_MS) this.#gapEndMs = nowMs;
    this.#cutOffAtMs = isKnown ? null : nowMs;
    if (isKnown && this.#followers.size > 0) this.clock.defer(() => this.#wakeFollowers());
  }

  /** Calls `wake` twice a second, and when a leader is back. Returns the function that ends this. */
  follow(wake: () => void): () => void {
    this.#followers.add(wake);
    if (this.#timer === null) {
      inBackground(() => this.#arm());
      this.#periodStartMs = this.#ranAtMs;
    }
    return () => {
      this.#followers.delete(wake);
      if (this.#followers.size === 0) this.close();
    };
  }

  /**
   * Resolves to a recent time at which the node had every committed write. All callers share one linearizable read.
   * The time is that of the request, because a response may have lain in a buffer for any time.
   */
  confirm(): Promise<number> {
    const askedAtMs = this.nowMs();
    if (this.#confirmation === null || askedAtMs - this.#confirmation.askedAtMs >= PROOF_INTERVAL_MS) {
      const reading = this.requests.call({ op: 'leaseInfo', id: UNUSED_LEASE_ID }).catch((error: unknown) => {
        if (hasCode(error, 'LEASE_NOT_FOUND')) return;
        this.#confirmation = null;
        throw error;
      });
      this.#confirmation = { askedAtMs, done: reading.then(() => askedAtMs) };
      this.#periodStartMs = askedAtMs;
      this.onConfirming?.();
    }
    return this.#confirmation.done;
  }

  close(): void {
    this.#followers.clear();
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(): void {
    this.#ranAtMs = this.nowMs();
    this.#timer = this.clock.setTimer(onSharedBeat(this.clock, TICK_MS), () => {
      this.#arm();
      this.#confirmIfDue();
      this.#wakeFollowers();
    });
  }

  /** Also while no object can use it, for the sake of the renewal that goes with it. A tick may be a little early. */
  #confirmIfDue(): void {
    const isDue = this.#ranAtMs - this.#periodStartMs > PROOF_INTERVAL_MS - TICK_MS / 2;
    if (!isDue || this.onConfirming === null || !this.hasLeader) return;
    this.#confirmation = null;
    this.confirm().catch(() => undefined);
  }

  #wakeFollowers(): void {
    for (const wake of this.#followers) wake();
  }
}
