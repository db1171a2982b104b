import type { JobTruth } from '../jobs/job-truth.js';
import type { Report } from './invariant.js';

/** Covers the session of a dead replica, and the wait for a function that has lost its lock. */
const AFTERMATH_MS = 15_000;

/** A job that is idle or paused writes no key and takes no lock. */
export class IdleJobs {
  private causedAtMs = 0;
  private lookedAtMs = Infinity;

  constructor(
    private readonly report: Report,
    private readonly truth: JobTruth,
  ) {}

  /** A deploy, a fault or a command gives the job a reason to write. */
  caused(): void {
    this.causedAtMs = this.truth.nowMs;
  }

  /** The calendar may skip the night that a change of the schedule would drop, which `catchUp: 'all'` then runs late. */
  private allowForSkip(): void {
    const { nowMs, schedules, policy, isPaused } = this.truth;
    const hasSkipped = this.lookedAtMs < nowMs - AFTERMATH_MS;
    if (hasSkipped && policy.runsAll && !isPaused && schedules.fireTimes(this.lookedAtMs, nowMs).length > 0)
      this.caused();
    this.lookedAtMs = nowMs;
  }

  poll(): void {
    this.allowForSkip();
    const { runs, holdingRun } = this.truth;
    if (holdingRun || runs.some(({ call, replica }) => call?.end === null && !call.hangs && !replica.isEnded))
      this.caused();
  }

  written(keys: readonly string[]): void {
    this.allowForSkip();
    const { nowMs, slackMs, isPaused, schedules, clusterWellSinceMs } = this.truth;
    const sinceMs = nowMs - AFTERMATH_MS;
    if (Math.max(this.causedAtMs, clusterWellSinceMs) > sinceMs) return;
    const isDue = schedules
      .fireTimes(sinceMs, nowMs + slackMs)
      .some(({ standing }) => standing !== 'former' || this.truth.policy.runsAll);
    if (isPaused || !isDue) this.report(`the ${isPaused ? 'paused' : 'idle'} job writes ${keys.join(', ')}`);
  }
}
