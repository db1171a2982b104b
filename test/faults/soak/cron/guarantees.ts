// The guarantees of docs/reference/jobs.md, as checks of what the functions did. Each yields its violations.
import type { Run, SoakJob } from './effects.js';

/** What the checks read of a job's history. */
export type HistoryEntry =
  | { readonly kind: 'run'; readonly fireTimeMs: number; readonly fencingToken: number; readonly outcome: string }
  | { readonly kind: 'missed'; readonly fireTimeMs: number; readonly lastFireTimeMs: number };

/** A fire time whose period is over. It is calm if no server had a fault in or shortly before that period. */
export type Period = { readonly fireTimeMs: number; readonly isCalm: boolean };

const nameOf = (job: SoakJob, fireTimeMs: number): string =>
  `the job ${job.name} at ${new Date(fireTimeMs).toISOString()}`;

/** @param runs all of the job's */
export function* checkRuns(job: SoakJob, runs: readonly Run[]): Iterable<string> {
  const ordered = runs.toSorted((one, other) => one.fencingToken - other.fencingToken);
  let heldUntilMs = 0;
  for (const [index, run] of ordered.entries()) {
    const name = nameOf(job, run.fireTimeMs);
    const previous = ordered[index - 1];
    if (run.fireTimeMs % job.periodMs !== 0) yield `${name} is not on the schedule`;
    if (run.startedAtMs < run.fireTimeMs) yield `${name} started early`;
    if (run.startedAtMs < heldUntilMs) yield `${name} started while another run held the lock`;
    heldUntilMs = Math.max(heldUntilMs, run.heldAtMs);
    if (run.fencingToken === previous?.fencingToken) yield `${name} has the token of another run`;
    if (run.fireTimeMs < (previous?.fireTimeMs ?? 0)) yield `${name} ran after a later fire time`;
    const isRepeat = run.fireTimeMs === previous?.fireTimeMs;
    if (isRepeat && !job.catchUp) yield `${name} ran twice`;
    // A save may have been stored without being acknowledged.
    const checkpoints = isRepeat && job.catchUp ? [previous.step, previous.step + 1] : [0];
    if (!checkpoints.includes(run.firstStep))
      yield `${name} started from checkpoint ${run.firstStep} instead of ${checkpoints[0]}`;
  }
}

/** @param history must already have an entry for a later fire time */
export function* checkPeriod(
  job: SoakJob,
  { fireTimeMs, isCalm }: Period,
  allRuns: readonly Run[],
  history: readonly HistoryEntry[],
): Iterable<string> {
  const name = nameOf(job, fireTimeMs);
  const runs = allRuns.filter((run) => run.fireTimeMs === fireTimeMs);
  const recorded = history.filter((entry) => entry.kind === 'run').filter((entry) => entry.fireTimeMs === fireTimeMs);
  const isMissed = history.some(
    (entry) => entry.kind === 'missed' && entry.fireTimeMs <= fireTimeMs && fireTimeMs <= entry.lastFireTimeMs,
  );
  if (recorded.length === 0 && !isMissed) yield `${name} has neither a recorded run nor a miss`;
  if (isMissed && runs.length > 0) yield `${name} ran, but is recorded as missed`;
  if (job.catchUp && isCalm && !runs.some(({ isFinished }) => isFinished)) yield `${name} did not run to its end`;
  for (const { fencingToken } of recorded.filter(({ outcome }) => outcome === 'succeeded')) {
    if (!runs.some((run) => run.fencingToken === fencingToken && run.isFinished))
      yield `${name} is recorded as a success, but did not finish`;
    if (runs.some((run) => run.fencingToken > fencingToken)) yield `${name} ran again after its success`;
  }
  for (const { fencingToken, departure } of runs) {
    const outcome = recorded.find((entry) => entry.fencingToken === fencingToken)?.outcome;
    // A fault of the cluster may take the lock before the replica leaves.
    const expected = isCalm && departure !== null ? outcomeOf(job, departure) : outcome;
    if (outcome === undefined) yield `${name} has a run that is not in the history`;
    else if (outcome !== expected) yield `${name} is recorded as ${outcome} after a ${departure}`;
  }
}

function outcomeOf({ catchUp }: SoakJob, departure: 'stop' | 'crash'): string {
  if (departure === 'crash') return 'crashed';
  return catchUp ? 'interrupted' : 'succeeded';
}
