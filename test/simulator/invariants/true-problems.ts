import type { JobProblem } from '@latchkey/job-status';
import { PROMISED, textOf, type JobTruth, type Replica, type Run, type Shown } from '../jobs/job-truth.js';
import type { Report } from './invariant.js';

const RETRY_LAPSE_MS = 30_000;
const LONG_RUN_MS = 60_000;
const BLOCKED_MS = 60_000;
/** A function gets up to 10 s to return after it has lost its lock. */
const STRAY_MS = 11_000;

/** Whether a problem must show, and whether it may. They differ where clocks or late reports leave a doubt. */
type Verdict = readonly [must: boolean, may: boolean];

/** The status shows what needs a person until it is resolved, and nothing else. `everyPeriod` checks the misses. */
export function checkProblems(truth: JobTruth, { status }: Shown, report: Report): void {
  for (const [kind, [must, may]] of Object.entries(verdictsOf(truth))) {
    const problem = status.problems.find((each) => each.kind === kind);
    if (must && !problem) report(`the job does not show as ${kind}, but as ${status.state}`);
    if (!must && !may && problem) report(`the job wrongly shows as ${kind}: ${problem.message}`);
  }
  if (status.needsAttention !== status.problems.length > 0 || (status.needsAttention && status.state === 'ok'))
    report(`the state ${status.state} does not fit the problems`);
  if ((status.paused !== null) !== truth.isPaused) report('the status is wrong about the pause');
  checkLastSuccess(truth, status.lastSuccessAtMs, report);
}

function verdictsOf(truth: JobTruth): Record<Exclude<JobProblem['kind'], 'missed'>, Verdict> {
  const { nowMs, holdingRun, announced, isPaused, claimedRun, slackMs } = truth;
  const running = holdingRun?.outcome === 'running' ? holdingRun : undefined;
  const timetables = announced.map(({ release }) => release.timetable);
  const [hasFailed, mayHaveFailed] = unresolved(truth, ['failed', 'timedOut']);
  const timeoutMs = running?.replica.release.timeoutMs ?? Infinity;
  const stuckAtMs = (running?.call?.timedOutAtMs ?? (running?.startedAtMs ?? 0) + timeoutMs) + PROMISED.stuckMs;
  // The record has the time of the timeout by the replica's clock.
  const aheadMs = Math.max(0, (running?.call?.aheadMs ?? 0) - truth.skewMs);
  const askedAtMs = running?.grantedAtMs ?? Infinity;
  const isBlocked = (claimedRun?.fireMs ?? 0) > nowMs + BLOCKED_MS;
  const sinceMs = Math.max(running?.fireMs ?? nowMs, running?.startedAtMs ?? nowMs) + slackMs;
  const [isWaiting, mayBeWaiting] = waitsForFunction(truth);
  return {
    stalled: [false, false],
    stuck: [
      isWaiting || (stuckAtMs + slackMs + aheadMs < nowMs && !isBlocked),
      mayBeWaiting || askedAtMs + timeoutMs + PROMISED.stuckMs - slackMs < nowMs,
    ],
    overdue: [
      !isPaused && timetables.some(({ next }) => next(sinceMs) < nowMs),
      // `long-runs.test.ts` has the rule for a run that is unusually long.
      (timeoutMs === Infinity && askedAtMs + LONG_RUN_MS - slackMs < nowMs) ||
        (running !== undefined &&
          truth.schedules
            .during(nowMs)
            .some(({ timetable }) => timetable.next(Math.max(running.fireMs, askedAtMs - slackMs)) < nowMs)),
    ],
    blocked: [isBlocked, false],
    failed: [hasFailed, mayHaveFailed || (running?.call?.timedOutAtMs ?? null) !== null],
    crashed: unresolved(truth, ['crashed']),
    interrupted: unresolved(truth, ['interrupted']),
    unscheduled: [announced.length === 0 && !isPaused && !running, announced.length === 0 && !isPaused],
    inconsistent: [new Set(timetables.map(({ timeZone }) => timeZone)).size > 1, false],
  };
}

/** Whether a replica without `timeoutMs` waits for a function that has lost its lock. */
function waitsForFunction(truth: JobTruth): Verdict {
  const { strays, awaited, announced, serving, nowMs } = truth;
  const sinceMs = nowMs - STRAY_MS;
  const isSure = (run: Run): boolean =>
    run.lockEndedAtMs < sinceMs &&
    serving.includes(run.replica) &&
    run.replica.isWell &&
    run.replica.wasWellAt(sinceMs) &&
    !truth.mayBeGivenUp(run);
  const mayWait = (replica: Replica): boolean => {
    const run = awaited.get(replica);
    if (!run?.call) return false;
    // The news that it has gone on may still be on its way.
    return (
      run.startedAtMs >= replica.heardUntilMs || (run.call.signal.aborted && run.call.endedAtMs >= replica.heardUntilMs)
    );
  };
  return [strays.some(isSure), announced.some(mayWait)];
}

const covers = (success: Run, run: Run): boolean =>
  success.isOffSchedule ? success.fireMs === run.fireMs : success.fireMs >= run.fireMs;

/** A failure needs no person while its retry waits, or once that has started. */
function isRetried(truth: JobTruth, run: Run): boolean {
  const atMs = truth.retryAtMs(run);
  if (atMs === null) return false;
  if (run === truth.claimedRun) return truth.isRetrySure && truth.nowMs < atMs + RETRY_LAPSE_MS - truth.slackMs;
  return run.outcomeSinceMs <= (truth.chainOf(run).find(({ token }) => token > run.token)?.startedAtMs ?? 0);
}

/** False once the job has surely given up. */
function mayBeRetried(truth: JobTruth, run: Run): boolean {
  const next = truth.runs.find(({ token, isClaimed }) => isClaimed && token > run.token);
  return truth.retryAtMs(run) !== null && (!next || next.fireMs === run.fireMs);
}

/** A later success of that or a later fire time resolves an outcome. An interruption also ends when it is resumed. */
function unresolved(truth: JobTruth, outcomes: readonly Run['outcome'][]): Verdict {
  const { runs, successes, policy } = truth;
  // `keptPeriods` checks these for each fire time.
  if (policy.runsAll) return [false, runs.some((run) => outcomes.includes(run.outcome) && !isRetried(truth, run))];
  const open = runs.filter((run) => {
    if (!outcomes.includes(run.outcome) || isRetried(truth, run)) return false;
    if (successes.some((each) => each.token > run.token && covers(each, run))) return false;
    return run.outcome !== 'interrupted' || !runs.some((each) => each.token > run.token && each.fireMs === run.fireMs);
  });
  // The manual leaves open whether a success that is reported late makes up for its own repeat.
  const isSure = (run: Run): boolean =>
    !mayBeRetried(truth, run) && !successes.some((each) => covers(each, run) && each.outcomeSinceMs > run.startedAtMs);
  return [open.some(isSure), open.length > 0];
}

function checkLastSuccess(
  { scheduledSuccesses: successes, skewMs }: JobTruth,
  shownMs: number | null,
  report: Report,
): void {
  const latestMs = Math.max(...successes.map(({ fireMs }) => fireMs));
  const latest = successes.filter(({ fireMs }) => fireMs === latestMs);
  const last = latest.toSorted((one, other) => one.outcomeSinceMs - other.outcomeSinceMs).at(-1);
  const isRight = ({ call, outcomeSinceMs }: Run): boolean =>
    call !== null &&
    shownMs !== null &&
    call.endedAtMs - skewMs <= shownMs &&
    shownMs <= outcomeSinceMs + Math.max(skewMs, call.aheadMs);
  if (last === undefined ? shownMs !== null : !isRight(last))
    report(`the last success shows as ${shownMs}, but is ${last === undefined ? 'none' : textOf(last)}`);
}
