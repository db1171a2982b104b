import type { ActivitySample } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import type { ApplyResult } from '@latchkey/state-machine';

const INTERVAL_MS = 2_000;
/** Five minutes, and the 30 s that the dashboard's oldest point covers. */
const KEPT_INTERVALS = 165;
const NO_ACTIVITY = { writes: 0, grants: 0, commits: 0, commitMs: 0, commitMaxMs: 0, flushes: 0, flushMs: 0 };

type Interval = typeof NO_ACTIVITY & { readonly number: number };

const intervalOf = (atMs: number): number => Math.floor(atMs / INTERVAL_MS);
const meanOf = (sum: number, count: number): number | null => (count === 0 ? null : Number((sum / count).toFixed(2)));

/** Throughput and latency of the last five minutes. It needs no timer, so an idle node stays idle. */
export class ActivityLog {
  /** Whether this node leads. Only the leader can compare an entry's proposal time with its own clock. */
  isLeading = false;
  private readonly ring = new Map<number, Interval>();
  private readonly firstNumber: number;

  constructor(private readonly clock: Pick<Clock, 'wallTimeMs'>) {
    this.firstNumber = intervalOf(clock.wallTimeMs());
  }

  applied({ outcomes, grants }: Pick<ApplyResult, 'outcomes' | 'grants'>, proposedAtMs: number): void {
    // By proposal time: replaying the log is not a burst of traffic. An entry of an earlier lap would evict a current interval.
    if (intervalOf(proposedAtMs) <= intervalOf(this.clock.wallTimeMs()) - KEPT_INTERVALS) return;
    const interval = this.intervalAt(proposedAtMs);
    interval.writes += outcomes.length;
    interval.grants += grants.length;
    if (!this.isLeading) return;
    const commitMs = Math.max(0, this.clock.wallTimeMs() - proposedAtMs);
    interval.commits += 1;
    interval.commitMs += commitMs;
    interval.commitMaxMs = Math.max(interval.commitMaxMs, commitMs);
  }

  persisted(durationMs: number): void {
    const interval = this.intervalAt(this.clock.wallTimeMs());
    interval.flushes += 1;
    interval.flushMs += durationMs;
  }

  /** The finished intervals, oldest first. */
  samples(): ActivitySample[] {
    const current = intervalOf(this.clock.wallTimeMs());
    const samples: ActivitySample[] = [];
    for (let number = Math.max(this.firstNumber, current - KEPT_INTERVALS + 1); number < current; number += 1) {
      const kept = this.ring.get(number % KEPT_INTERVALS);
      const interval = kept?.number === number ? kept : NO_ACTIVITY;
      samples.push({
        atMs: number * INTERVAL_MS,
        writesPerSecond: (interval.writes * 1_000) / INTERVAL_MS,
        grantsPerSecond: (interval.grants * 1_000) / INTERVAL_MS,
        commitMeanMs: meanOf(interval.commitMs, interval.commits),
        commitMaxMs: interval.commits === 0 ? null : interval.commitMaxMs,
        diskMeanMs: meanOf(interval.flushMs, interval.flushes),
        commitCount: interval.commits,
        diskCount: interval.flushes,
      });
    }
    return samples;
  }

  private intervalAt(atMs: number): Interval {
    const number = intervalOf(atMs);
    const kept = this.ring.get(number % KEPT_INTERVALS);
    if (kept?.number === number) return kept;
    const interval = { ...NO_ACTIVITY, number };
    this.ring.set(number % KEPT_INTERVALS, interval);
    return interval;
  }
}
