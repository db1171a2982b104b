import { REPORT_MS, textOf, type JobTruth, type Run, type Shown } from '../jobs/job-truth.js';
import type { Report } from './invariant.js';

type Outcome = Run['outcome'];

/** The history shows each run with the outcome that its function and its process really had. */
export function checkOutcomes(truth: JobTruth, { history }: Shown, report: Report): void {
  const events = new Map(history.flatMap((event) => (event.kind === 'run' ? [[event.fencingToken, event]] : [])));
  for (const run of truth.runs) {
    const outcome = events.get(run.token)?.outcome;
    if (outcome === undefined && run.outcome === 'running') report(`${textOf(run)} is not in the history`);
    if (outcome === undefined) continue;
    if (outcome !== run.outcome) {
      run.formerOutcomes.push(run.outcome);
      Object.assign(run, { outcome, outcomeSinceMs: truth.nowMs });
    }
    const allowed = allowedOutcomes(truth, run);
    if (!allowed.includes(outcome)) report(`${textOf(run)} shows as ${outcome}, not as ${allowed.join(' or ')}`);
    checkSignal(truth, run, report);
  }
}

/** The true outcome, and what the cluster must assume as long as the replica could not report it. */
function allowedOutcomes(truth: JobTruth, run: Run): readonly Outcome[] {
  const { call, replica, startedAtMs } = run;
  const assumed = run.lockEndedAtMs === Infinity ? ['running' as const] : withoutAnEnd(truth, run);
  if (call === null) return startedAtMs < replica.heardUntilMs ? ['interrupted'] : ['interrupted', ...assumed];
  if (call.end === null) return assumed;
  const { hasThrown, wasCutShort, wasStopping } = call.end;
  let outcome: Outcome = hasThrown ? 'failed' : 'succeeded';
  if (wasCutShort || (hasThrown && wasStopping && truth.catchUp)) outcome = 'interrupted';
  if (call.timedOutAtMs !== null) outcome = 'timedOut';
  return call.endedAtMs < replica.heardUntilMs ? [outcome] : [outcome, ...assumed];
}

function withoutAnEnd({ catchUp }: JobTruth, { call, replica, lockEndedAtMs }: Run): readonly Outcome[] {
  const heardUntilMs = Math.min(replica.heardUntilMs, lockEndedAtMs - REPORT_MS);
  const [timedOutAtMs, stoppedAtMs] = [call?.timedOutAtMs ?? Infinity, catchUp ? replica.stoppedAtMs : Infinity];
  const wasWell = (atMs: number): boolean => atMs < heardUntilMs && replica.wasWellAt(atMs);
  if (wasWell(timedOutAtMs)) return ['timedOut'];
  // `close()` does not wait for a start that is in flight, and so cannot note the stop in its record.
  const isNoted = replica.hasClosedWell && call !== null;
  const isStopKnown =
    wasWell(stoppedAtMs) || (isNoted && stoppedAtMs < lockEndedAtMs && replica.wasWellAt(stoppedAtMs));
  const outcomes: Outcome[] = isStopKnown ? [] : ['crashed'];
  if (stoppedAtMs < Infinity) outcomes.push('interrupted');
  if (timedOutAtMs < Infinity) outcomes.push('timedOut');
  return outcomes;
}

/** A timeout, a hand-over and the loss of the lock abort the signal. */
function checkSignal({ catchUp }: JobTruth, run: Run, report: Report): void {
  const { call, replica, lockEndedAtMs } = run;
  if (call === null || call.end !== null || call.signal.aborted) return;
  const timeoutAtMs = call.startedAtMs + (replica.release.timeoutMs ?? Infinity);
  const handOverAtMs = catchUp && call.usesCheckpoints ? replica.stoppedAtMs : Infinity;
  if (Math.min(timeoutAtMs, handOverAtMs, lockEndedAtMs + 1_000) < replica.heardUntilMs)
    report(`the signal of ${textOf(run)} has not aborted`);
}

/** Nothing else aborts the signal on a replica that is well. */
export function checkAbort({ catchUp, nowMs }: JobTruth, run: Run, report: Report): void {
  const { call, replica, lockEndedAtMs } = run;
  if (call === null || !replica.isWell) return;
  const isHandedOver = catchUp && call.usesCheckpoints && replica.stoppedAtMs < Infinity;
  const isLate = nowMs >= call.startedAtMs + (replica.release.timeoutMs ?? Infinity) - 1;
  if (!(call.timedOutAtMs === null ? isHandedOver || lockEndedAtMs < Infinity : isLate))
    report(`the signal of ${textOf(run)} aborts with ${String(call.signal.reason)}`);
}
