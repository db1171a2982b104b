import { crashCountOf, isUnfinished, PROMISED, textOf, type JobTruth, type Run } from '../jobs/job-truth.js';
import type { Report } from './invariant.js';

/** A stop uses no attempt, also if the run had lost its lock before and the history already shows it as crashed. */
const mayHaveReportedStop = ({ outcome, call, replica, lockEndedAtMs }: Run): boolean =>
  outcome === 'crashed' &&
  call !== null &&
  lockEndedAtMs <= replica.stoppedAtMs &&
  replica.stoppedAtMs < call.endedAtMs;

/**
 * A fire time or a request starts once. Only `catchUp` repeats it, only if it is unfinished, and only a crash uses up
 * an attempt. `retry` repeats a failure, after its delay. Call this before the run is added to the truth.
 */
export function checkStart(truth: JobTruth, run: Run, attempt: number, report: Report): void {
  const fail = (why: string): void => report(`${textOf(run)} starts, although ${why}`);
  const chain = truth.chainOf(run);
  const crashCount = crashCountOf(chain);
  const finished = chain.slice(-1).find((each) => !isUnfinished(each));
  if (run.replica.release.flaw === 'disabled') fail('the job is disabled there');
  const retryAtMs = truth.retryAtMs(finished);
  if (retryAtMs !== null && truth.nowMs < retryAtMs - 2 * truth.skewMs) fail('its retry is not due');
  if (chain.length > 0 && !truth.catchUp && retryAtMs === null) fail('it has had a run, and the job has no catchUp');
  if (finished !== undefined && retryAtMs === null) fail(`the outcome of run ${finished.token} is ${finished.outcome}`);
  const sureCount = crashCount - chain.filter(mayHaveReportedStop).length;
  if (sureCount >= PROMISED.attempts) fail(`it has crashed ${crashCount} times`);
  if (attempt <= sureCount || attempt > crashCount + 1)
    report(`${textOf(run)} is attempt ${attempt} after ${crashCount} crashes`);
  if (run.request !== null) return;
  const { claimedRun, nowMs, skewMs } = truth;
  if (claimedRun !== undefined && claimedRun.fireMs > run.fireMs) fail(`${textOf(claimedRun)} has started`);
  if (chain.length > 0) return;
  if (claimedRun?.fireMs === run.fireMs) fail(`${textOf(claimedRun)} has started`);
  if (!truth.policy.runsAll && run.replica.release.timetable.next(run.fireMs - 1) !== run.fireMs)
    fail('its schedule has no such fire time');
  if (run.fireMs > nowMs + Math.max(skewMs, run.replica.offsetMs)) fail('its time has not come');
  if (truth.schedules.fireTimes(run.fireMs - 1, run.fireMs).length === 0)
    fail('the job did not have that schedule yet');
}
