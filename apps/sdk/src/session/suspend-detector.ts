import type { Clock, Timer } from '../ports/clock.js';
import { LEASE_MARGIN_MIN_MS } from './lease-deadline.js';

/** An idle client notices a suspend this long after waking, at most. */
export const SUSPEND_CHECK_MS = 100;
/** Time for a lease that may have expired during a suspend to be confirmed, before it counts as lost. */
export const RECONFIRM_MS = 1_000;
const MAX_JUMPS = 16;

/** `gapMs` may have passed unseen by the monotonic clock, at some time before it read `atMs`. */
type Jump = { readonly atMs: number; readonly gapMs: number };

/**
 * Detects a system suspend: the monotonic clock stops, so the wall clock jumps ahead of it. Setting the wall clock forward looks the same, so
 * a jump is a reason to ask the cluster, not proof that a lease has expired.
 */
export class SuspendDetector {
  readonly #jumps: Jump[] = [];
  #offsetMs = Number.POSITIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly jumped: () => void,
  ) {}

  start(): void {
    if (this.#timer !== null || this.clock.wallMs === undefined) return;
    this.#sample();
    this.#timer = this.clock.setTimer(SUSPEND_CHECK_MS, () => {
      this.#timer = null;
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The sum of the jumps between `sinceMs` and now, with the time of the first; null if there was none. */
  since(sinceMs: number): Jump | null {
    this.#sample();
    let sum: Jump | null = null;
    for (const jump of this.#jumps) if (jump.atMs > sinceMs) sum = sum === null ? jump : extend(sum, jump);
    return sum;
  }

  #sample(): void {
    if (this.clock.wallMs === undefined) return;
    // Read on both sides of the wall clock, so that being descheduled in between does not look like a jump.
    const beforeMs = this.clock.nowMs();
    const wallMs = this.clock.wallMs();
    const atMs = this.clock.nowMs();
    const gapMs = wallMs - atMs - this.#offsetMs;
    this.#offsetMs = wallMs - beforeMs;
    if (gapMs < LEASE_MARGIN_MIN_MS) return;
    this.#jumps.push({ atMs, gapMs });
    // Dating the oldest jump later errs on the safe side.
    if (this.#jumps.length > MAX_JUMPS) this.#jumps.unshift(this.#jumps.splice(0, 2).reduceRight(extend));
    this.clock.defer(this.jumped);
  }
}

function extend(jump: Jump, by: Jump): Jump {
  return { atMs: jump.atMs, gapMs: jump.gapMs + by.gapMs };
}
