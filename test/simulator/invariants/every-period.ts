import type { JobEvent } from '@latchkey/job-status';
import { PROMISED, type JobTruth, type Shown } from '../jobs/job-truth.js';
import type { FireTime } from '../jobs/schedule-spans.js';
import { timeOf } from '../jobs/timetables.js';
import type { Report } from './invariant.js';

const MAX_GAP_PERIODS = 1.5;

/** Every period ends in a recorded run or a visible miss, and no miss is made up. */
export function checkPeriods(truth: JobTruth, shown: Shown, report: Report): void {
  checkHistory(truth, shown.history, report);
  checkGap(truth, shown.history, report);
  const kinds = shown.status.problems.map(({ kind }) => kind);
  const successMs = Math.max(...truth.scheduledSuccesses.map(({ fireMs }) => fireMs));
  const open = truth.schedules.fireTimes(successMs, truth.nowMs + truth.skewMs);
  const missed = open.findLast((time) => isUnstarted(truth, time) && pauseAt(truth, time) === 'none');
  const isCatchingUp =
    truth.catchUp && truth.runs.some((run) => run.outcome === 'running' && run.fireMs >= (missed?.fireMs ?? 0));
  if (missed !== undefined && !isCatchingUp && !kinds.includes('missed') && !kinds.includes('overdue'))
    report(`${timeOf(missed.fireMs)} had no run, but the problems are [${kinds.join()}]`);
  // A run by a clock that is ahead also passes over the fire times before its own.
  const passed = truth.schedules.fireTimes(
    successMs,
    Math.max(truth.nowMs + truth.skewMs, truth.claimedRun?.fireMs ?? 0),
  );
  if (kinds.includes('missed') && !passed.some((time) => mayShowAs('missed', truth, time)))
    report(`no fire time was missed since the last success: ${JSON.stringify(shown.status.problems)}`);
}

function checkHistory(truth: JobTruth, history: readonly JobEvent[], report: Report): void {
  const gaps = history.flatMap((event) => ('lastFireTimeMs' in event ? event : []));
  const writtenMs = history.map((event) => ('atMs' in event ? event.atMs : 'endedAtMs' in event && event.endedAtMs));
  const keptSinceMs = history.length < PROMISED.events ? 0 : writtenMs.findLast(Boolean) || truth.nowMs;
  for (const time of truth.schedules.fireTimes(keptSinceMs + truth.slackMs, truth.nowMs)) {
    const isListed = gaps.some((gap) => gap.fireTimeMs <= time.fireMs && time.fireMs <= gap.lastFireTimeMs);
    if (!isListed && isUnstarted(truth, time)) report(`${timeOf(time.fireMs)} had no run, and is not in the history`);
  }
  for (const { kind, fireTimeMs, lastFireTimeMs } of gaps)
    for (const ms of [fireTimeMs, lastFireTimeMs])
      if (!truth.schedules.fireTimes(ms - 1, ms).some((time) => mayShowAs(kind, truth, time)))
        report(`the history wrongly shows ${timeOf(ms)} as ${kind}`);
}

/** This part holds however the schedule changes. */
function checkGap(truth: JobTruth, history: readonly JobEvent[], report: Report): void {
  const { schedules, nowMs, slackMs, claimedRun } = truth;
  const listed = history.map((event) => ('lastFireTimeMs' in event ? event.lastFireTimeMs : 0));
  const lastMs = Math.max(schedules.definedAtMs, claimedRun?.fireMs ?? 0, ...listed);
  if (lastMs > nowMs) return;
  const periodMs = Math.max(...schedules.during(lastMs, nowMs).map(({ timetable }) => timetable.periodMs.max));
  if (nowMs - lastMs > MAX_GAP_PERIODS * periodMs + PROMISED.missedMs + slackMs)
    report(`the job has had neither a run nor a miss since ${timeOf(lastMs)}`);
}

/** A claim from a clock that was ahead shows as `blocked` instead. */
function isUnstarted({ runs, nowMs, slackMs }: JobTruth, { fireMs, standing }: FireTime): boolean {
  if (standing !== 'sole' || fireMs + PROMISED.missedMs + slackMs >= nowMs) return false;
  return !runs.some((run) => run.fireMs === fireMs || (run.fireMs > fireMs && run.startedAtMs < fireMs));
}

function pauseAt(
  { pauses, slackMs, clusterWellSinceMs }: JobTruth,
  { fireMs, standing }: FireTime,
): 'none' | 'edge' | 'paused' {
  // A rollback makes such a fire time due later, when a pause may have begun or ended.
  if (standing !== 'sole') return pauses.some(({ untilMs }) => fireMs < untilMs + slackMs) ? 'edge' : 'none';
  if (
    pauses.some(
      ({ fromMs, untilMs }) => fromMs + slackMs < fireMs && fireMs < untilMs - slackMs && untilMs > clusterWellSinceMs,
    )
  )
    return 'paused';
  const isNear = pauses.some(
    ({ fromMs, untilMs }) =>
      (fromMs < clusterWellSinceMs || fromMs - PROMISED.missedMs - slackMs < fireMs) && fireMs < untilMs + slackMs,
  );
  return isNear ? 'edge' : 'none';
}

function mayShowAs(kind: string, truth: JobTruth, time: FireTime): boolean {
  const { fireMs, standing } = time;
  if (kind === 'unrecorded' || (standing === 'former' && !mayCount(truth, time))) return false;
  if (kind === 'skipped') return pauseAt(truth, time) !== 'none';
  const deadlineMs = fireMs + PROMISED.missedMs - truth.slackMs;
  const first = truth.runs.find((run) => run.isClaimed && run.fireMs >= fireMs);
  const isLate = (first?.startedAtMs ?? truth.nowMs) > deadlineMs || (first !== undefined && first.fireMs > fireMs);
  return isLate && pauseAt(truth, time) !== 'paused';
}

/** A former schedule counts until the job runs under another, if it returns or if the change leaves a long gap. */
function mayCount({ runs, schedules, nowMs, slackMs }: JobTruth, { fireMs, timetable }: FireTime): boolean {
  const beforeMs = runs.findLast((run) => run.isClaimed && run.fireMs < fireMs)?.fireMs ?? 0;
  const afterMs = runs.find((run) => run.isClaimed && run.fireMs >= fireMs)?.startedAtMs ?? nowMs;
  if (!schedules.during(beforeMs, fireMs).some((span) => span.timetable === timetable)) return false;
  return schedules.during(fireMs, afterMs).some((span) => {
    const gapMs = span.timetable.next(Math.max(fireMs - 1, span.fromMs + slackMs)) - beforeMs;
    return span.timetable === timetable || gapMs > MAX_GAP_PERIODS * timetable.periodMs.min;
  });
}
