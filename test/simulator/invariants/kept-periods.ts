import { textOf, type JobTruth, type Run, type Shown } from '../jobs/job-truth.js';
import { timeOf } from '../jobs/timetables.js';
import type { Report } from './invariant.js';

type Dismissal = { readonly fireMs: number | undefined; atMs: number | null };

/** With `catchUp: 'all'`, fire times start in order, and each has succeeded, is in hand, was dismissed, or is a problem. */
export class KeptPeriods {
  private readonly dismissals: Dismissal[] = [];
  /** Runs for a time that is no fire time, around which fire times had no run. docs/reference/job-states.md has this limit. */
  private readonly forgotten = new Set<Run>();

  constructor(
    private readonly report: Report,
    private readonly truth: JobTruth,
  ) {}

  /** Returns the comment by which the history will tell when it took effect. */
  dismissing(fireMs: number | undefined): string {
    return String(this.dismissals.push({ fireMs, atMs: null }) - 1);
  }

  started(run: Run): void {
    const { policy, claimedRun, schedules, isRetrySure } = this.truth;
    if (!policy.runsAll || !run.isClaimed || run.fireMs === claimedRun?.fireMs) return;
    const passed = schedules
      .fireTimes(claimedRun?.fireMs ?? 0, run.fireMs - 1)
      .find(({ standing }) => standing === 'sole');
    if (passed) this.report(`${textOf(run)} starts before ${timeOf(passed.fireMs)}`);
    if (isRetrySure && run.request === null) this.report(`${textOf(run)} starts before a retry`);
  }

  check({ status: { unresolved = [], needsAttention }, history }: Shown): void {
    const { runs, schedules, claimedRun, nowMs } = this.truth;
    for (const event of history) {
      const dismissal = event.kind === 'skipped' && this.dismissals[Number(event.dismissed?.comment)];
      if (dismissal) dismissal.atMs ??= nowMs;
      if (!('lastFireTimeMs' in event) || dismissal) continue;
      for (const run of runs)
        if (run.isOffSchedule && event.fireTimeMs < run.fireMs && run.fireMs < event.lastFireTimeMs)
          this.forgotten.add(run);
    }
    if (unresolved.length > 0 && !needsAttention) this.report('unresolved fire times need no attention');
    const first = runs.find(({ isClaimed }) => isClaimed);
    if (first === undefined) return;
    const times = schedules
      .fireTimes(first.fireMs, claimedRun?.fireMs ?? 0)
      .filter(({ standing }) => standing === 'sole');
    const ran = runs.filter(({ token, fireMs }) => token >= first.token && fireMs >= first.fireMs);
    for (const ms of new Set([...times, ...ran].map(({ fireMs }) => fireMs))) {
      const isShown = unresolved.some(({ fireTimeMs, lastFireTimeMs }) => fireTimeMs <= ms && ms <= lastFireTimeMs);
      if (isShown !== (this.isOwed(ms) ?? isShown))
        this.report(`${timeOf(ms)} is ${isShown ? 'wrongly' : 'not'} unresolved`);
    }
  }

  /** Null if either is right. */
  private isOwed(ms: number): boolean | null {
    const { truth } = this;
    const last = truth.runs.findLast(({ fireMs }) => fireMs === ms);
    if (last?.outcome === 'succeeded') return false;
    if (last !== undefined && this.forgotten.has(last)) return null;
    if (last?.outcome === 'running' || (last === truth.claimedRun && truth.retryAtMs(last) !== null)) return null;
    const sinceMs = last?.startedAtMs ?? ms;
    const since = this.dismissals.filter(({ fireMs = ms, atMs }) => fireMs === ms && Number(atMs) > sinceMs);
    if (since.length === 0) return true;
    return last && since.some(({ fireMs, atMs }) => fireMs === ms && Number(atMs) > last.outcomeSinceMs) ? false : null;
  }
}
