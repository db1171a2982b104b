import {
  crashCountOf,
  isUnfinished,
  KEYS,
  PROMISED,
  textOf,
  type JobTruth,
  type Replica,
  type Run,
} from '../jobs/job-truth.js';
import { DAY_MS, timeOf } from '../jobs/timetables.js';
import type { Report } from './invariant.js';

/** A replica waits a second for an unlocked function, and a second before it tries again. */
const START_MS = 3_500;
const LOST_SESSION_WAIT_MS = 10_000;

/** While a replica is well and nothing runs, whatever is due starts: a fire time, a request, or an unfinished run. */
export class OwedRuns {
  private owed: { readonly what: string; readonly sinceMs: number; readonly runCount: number } | null = null;
  private readonly ableSinceMs = new Map<Replica, number>();

  constructor(
    private readonly report: Report,
    private readonly truth: JobTruth,
  ) {}

  get isWaiting(): boolean {
    return this.owed !== null;
  }

  poll(): void {
    const { nowMs, runs, queue, holdingRun, serving, announced, isPaused } = this.truth;
    const absent = serving.find((each) => each.isWell && !announced.includes(each));
    if (absent !== undefined) this.report(`${absent.sdk.options.name} has the job, but the cluster does not know`);
    const isHeld = holdingRun?.call?.end === null || (queue[0] && this.truth.ownerOf(queue[0])?.isWell !== true);
    const able = isHeld ? [] : serving.filter((each) => each.isWell && !this.isOccupied(each));
    for (const each of this.ableSinceMs.keys()) if (isPaused || !able.includes(each)) this.ableSinceMs.delete(each);
    for (const each of able) this.ableSinceMs.set(each, this.ableSinceMs.get(each) ?? nowMs);
    const [what] = able.flatMap((each) => this.requested() ?? (isPaused ? null : this.scheduled(each)) ?? []);
    if (what === undefined) this.owed = null;
    else if (what !== this.owed?.what || runs.length !== this.owed.runCount)
      this.owed = { what, sinceMs: nowMs, runCount: runs.length };
    else if (nowMs - this.owed.sinceMs > START_MS) this.report(`${what} does not start`);
  }

  /** After a lost session, a replica waits for its function at least 10 s, and until a request or, with `timeoutMs`, a fire time. */
  private isOccupied(replica: Replica): boolean {
    const { runs, nowMs, slackMs, keys } = this.truth;
    const run = runs.findLast((each) => each.replica === replica && each.call !== null);
    if (run?.call?.end !== null || replica.wasWellAt(run.lockEndedAtMs)) return false;
    const nextMs = replica.release.timetable.next(Math.max(run.fireMs, run.call.startedAtMs + slackMs));
    const isAsked = keys.has(KEYS.request) || (replica.release.timeoutMs !== null && nowMs > nextMs - slackMs - 1_000);
    return !isAsked || !replica.wasWellAt(nowMs - LOST_SESSION_WAIT_MS);
  }

  private requested(): string | null {
    const { keys, runs, nowMs, claimedRun } = this.truth;
    if (keys.has(KEYS.request)) return 'the requested run';
    const run = [claimedRun, runs.findLast(({ isClaimed }) => !isClaimed)].find(
      (each) => each?.request && this.isResumed(each) && nowMs < each.startedAtMs + DAY_MS - 60_000,
    );
    return run === undefined ? null : `the rest of the requested ${textOf(run)}`;
  }

  private scheduled(replica: Replica): string | null {
    const { schedules, nowMs, slackMs, claimedRun, catchUp, announced } = this.truth;
    const { timetable } = replica.release;
    const claimMs = claimedRun?.fireMs ?? 0;
    const later = schedules.fireTimes(claimMs, nowMs + slackMs);
    const { isRetrySure, policy } = this.truth;
    const retryAtMs = this.truth.retryAtMs(claimedRun);
    if (isRetrySure) return Number(retryAtMs) + 2 * slackMs < nowMs ? `the retry of ${timeOf(claimMs)}` : null;
    if (policy.runsAll && retryAtMs !== null) return null;
    const isBehind = later.some(({ standing, fireMs }) => standing === 'sole' && fireMs + slackMs < nowMs);
    if (policy.runsAll && (isBehind || (claimedRun && this.isResumed(claimedRun)))) return 'the backlog';
    const due = later.findLast((time) => time.timetable === timetable);
    if (due !== undefined) {
      const wasReady = (this.ableSinceMs.get(replica) ?? nowMs) < due.fireMs - slackMs;
      const isOwed = wasReady || (catchUp && due.standing === 'sole');
      return isOwed && due.fireMs + slackMs < nowMs ? `the run for ${timeOf(due.fireMs)}` : null;
    }
    if (claimedRun === undefined || claimMs > nowMs - slackMs || !this.isResumed(claimedRun)) return null;
    // A fire time of another schedule is left to the replicas that have it, and ends with that schedule's next one.
    const hasIt = ({ release }: Replica): boolean => release.timetable.next(claimMs - 1) === claimMs;
    const recent = schedules.during(claimMs, nowMs).map((span) => span.timetable);
    const isOutdated = later.some((time) => recent.includes(time.timetable));
    return hasIt(replica) || !(isOutdated || announced.some(hasIt)) ? `the rest of ${textOf(claimedRun)}` : null;
  }

  private isResumed(run: Run): boolean {
    const chain = this.truth.chainOf(run);
    const crashCount = crashCountOf(chain);
    const losses = chain.filter(
      (each) =>
        each.outcome === 'interrupted' && !each.call?.end?.wasStopping && each.replica.stoppedAtMs > each.lockEndedAtMs,
    );
    // The job gives up when its last attempt counts as crashed, and a late report does not wake it (docs/reference/jobs.md).
    const isLate = run.outcome === 'interrupted' && run.formerOutcomes.includes('crashed');
    const hasTries = crashCount + Number(isLate) < PROMISED.attempts && crashCount + losses.length < PROMISED.lostLocks;
    return this.truth.catchUp && isUnfinished(run) && hasTries;
  }
}
