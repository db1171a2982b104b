import type { ClientCore } from '../client-core.js';
import { CORES } from '../client-internals.js';
import type { Clock } from '../ports/clock.js';
import { GLOBAL_CLOCK, type JobClock } from '../waiting/job-clock.js';
import { perClient } from './per-client.js';

/** Within this, the machine's own clock counts, so that a function at midnight finds the new day in `new Date()`. */
const MAX_SKEW_MS = 1_000;

const { Date: RealDate, setTimeout: realSetTimeout } = globalThis;
/** A test that has installed fake timers moves the schedules itself. */
const areTimersFake = (): boolean => Date !== RealDate && setTimeout !== realSetTimeout;

/** The time that the leader gave a write, and between which readings of the monotonic clock it did so. */
type Stamp = { readonly atMs: number; readonly sentMs: number; readonly doneMs: number };

/**
 * The machine's clock while it agrees with the cluster's, and otherwise the cluster's. It counts on from the last stamp by
 * the monotonic clock, so a step of the machine's clock changes nothing.
 */
export class CorrectedClock implements JobClock {
  /** The cluster's time minus the monotonic one. */
  #offsetMs: number | null = null;

  constructor(
    readonly monotonic: Pick<Clock, 'nowMs'>,
    private readonly own: JobClock = GLOBAL_CLOCK,
  ) {}

  readonly nowMs = (): number => this.#correctedMs() ?? this.own.nowMs();
  readonly sleep: JobClock['sleep'] = (ms, signal) => this.own.sleep(ms, signal);

  /** Whether only the machine's clock is known, and no test moves it. */
  get isUnchecked(): boolean {
    return this.#offsetMs === null && !areTimersFake();
  }

  /** A disagreement needs new stamps, because the leader's clock may be the wrong one, or the machine may have slept. */
  get needsStamp(): boolean {
    return this.#offsetMs === null || this.#correctedMs() !== null;
  }

  /** A write that has waited long for its response tells little, so the offset changes only if the stamp rules it out. */
  correct({ atMs, sentMs, doneMs }: Stamp): void {
    const [leastMs, mostMs] = [atMs - doneMs, atMs - sentMs];
    const offsetMs = this.#offsetMs ?? this.own.nowMs() - this.monotonic.nowMs();
    // In doubt it errs on the late side.
    this.#offsetMs = Math.max(leastMs, offsetMs > mostMs + 1 ? mostMs - MAX_SKEW_MS : offsetMs);
  }

  #correctedMs(): number | null {
    if (this.#offsetMs === null || areTimersFake()) return null;
    const clusterMs = Math.floor(this.monotonic.nowMs() + this.#offsetMs);
    return Math.abs(this.own.nowMs() - clusterMs) > MAX_SKEW_MS ? clusterMs : null;
  }
}

/** The clock that a client's jobs and their controls follow. */
export const jobClockOf: (core: ClientCore) => JobClock = perClient(
  ({ platform }) => platform.jobClock ?? new CorrectedClock(platform.clock),
);

/** As `jobClockOf`, also for a client that schedules no job. A wrong clock would invent missed runs, and a control would store them. */
export async function clusterClockOf(core: ClientCore): Promise<() => number> {
  const clock = jobClockOf(core);
  if (!(clock instanceof CorrectedClock) || !clock.isUnchecked) return clock.nowMs;
  const sentMs = Date.now();
  const { nowMs = sentMs } = await core.requests.call({ op: 'status' });
  const skewMs = nowMs < sentMs - MAX_SKEW_MS || nowMs > Date.now() + MAX_SKEW_MS ? nowMs - Date.now() : 0;
  return () => Date.now() + skewMs;
}

export async function clusterNowMs(client: object): Promise<number> {
  const core = CORES.get(client);
  return core === undefined ? Date.now() : (await clusterClockOf(core))();
}
