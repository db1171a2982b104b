import type { CronReplicaRecord, CronRequestRecord, CronSchedule, Requester } from '@latchkey/contracts';
import { firstFireTimeIn, latestPlausible, MISSED_AFTER_MS } from './fire-times.js';
import type { JobRun, JobSummary, OwedTimes } from './job-events.js';
import type { IsAlive, JobView } from './job-view.js';
import type { Ledger } from './ledger.js';
import { awaitingRetry, runOf } from './outcomes.js';
import { covers, onlyAt, without } from './owed-times.js';
import { nextOfAny } from './schedules.js';

/** How long a run may take to return after its timeout. */
export const STUCK_AFTER_MS = 5_000;
/** A retry that no replica has started for this long counts as a failure. */
const RETRY_LAPSE_MS = 30_000;

type LastRun = Partial<Omit<JobRun, 'outcome'>> & {
  readonly fireTimeMs: number;
  /** `unrecorded`: only its claim exists or may be read. */
  readonly outcome: JobRun['outcome'] | 'unrecorded';
};

/** Times are in ms since 1970. */
export type JobFacts = {
  readonly name: string;
  readonly schedules: readonly CronSchedule[];
  /** Those that schedule it now and keep records. */
  readonly replicaCount: number;
  readonly replicas: readonly CronReplicaRecord[];
  /** The run that started last. */
  readonly lastRun: LastRun | null;
  /** When the latest fire time that has succeeded did so. */
  readonly lastSuccessAtMs: number | null;
  /** How many runs have failed, timed out or crashed since then. */
  readonly failureCount: number;
  /** The first fire time after the last run, if it has passed. */
  readonly missedSinceMs: number | null;
  /** The first fire time that passed during the current run. */
  readonly overdueSinceMs: number | null;
  /** Since when the main thread of the current run's instance has been blocked. */
  readonly stalledSinceMs: number | null;
  /** When the current run timed out, if it ignores its signal. */
  readonly stuckSinceMs: number | null;
  /** Null if it is paused, or no replica is known to schedule it. */
  readonly nextFireTimeMs: number | null;
  readonly paused: Requester | null;
  /** A requested run that has not started. */
  readonly requested: CronRequestRecord | null;
  /** With `retry`, the attempt that waits until `atMs`. That is null while it runs. */
  readonly retrying?: Readonly<{ fireTimeMs: number; attempt: number; attempts: number; atMs: number | null }>;
  /** With `catchUp: 'all'`, the fire times that are a problem until they are rerun or dismissed, oldest first. */
  readonly unresolved?: readonly OwedTimes[];
};

const finiteOrNull = (ms: number): number | null => (Number.isFinite(ms) ? ms : null);

export function factsOf(ledger: Ledger, nowMs: number, stalledSinceMs: number | null = null): JobFacts {
  const { view, isAlive, owed } = ledger;
  const { name, schedules, replicas, claimMs, pause } = view;
  const { lastSuccess, failureCount, missed } = ledger.summary;
  const lastRun = lastRunOf(view, isAlive);
  const running = lastRun?.outcome === 'running' ? lastRun : null;
  const afterMs = Math.max(ledger.accountedMs(nowMs), latestPlausible([lastSuccess?.fireTimeMs], nowMs));
  const unstartedMs = pause === null ? firstFireTimeIn(view, { afterMs, untilMs: nowMs }) : Infinity;
  const missedMs = Math.min(
    missed !== null && missed.lastFireTimeMs > claimMs ? missed.fireTimeMs : Infinity,
    unstartedMs + MISSED_AFTER_MS < nowMs ? unstartedMs : Infinity,
  );
  // A requested or resumed run can have a fire time that is long past, or of another schedule.
  const sinceMs = Math.max(running?.fireTimeMs ?? 0, running?.startedAtMs ?? 0);
  const dueMs = running === null || pause !== null ? Infinity : nextOfAny(schedules, sinceMs);
  // A run that blocks its event loop cannot store that it has timed out.
  const timeoutAtMs = running?.timedOutAtMs ?? (running?.startedAtMs ?? 0) + (running?.timeoutMs ?? Infinity);
  const isScheduled = replicas.length > 0 && pause === null;
  const retrying = retryOf(ledger, running !== null, nowMs);
  return {
    name,
    schedules,
    replicaCount: replicas.length,
    replicas,
    lastRun,
    lastSuccessAtMs: lastSuccess?.endedAtMs ?? null,
    failureCount,
    missedSinceMs: isWorkingOff(ledger, lastRun, nowMs) ? null : finiteOrNull(missedMs),
    overdueSinceMs: dueMs < nowMs ? dueMs : null,
    stalledSinceMs: running === null ? null : stalledSinceMs,
    stuckSinceMs: timeoutAtMs + STUCK_AFTER_MS < nowMs ? timeoutAtMs : null,
    nextFireTimeMs: isScheduled ? finiteOrNull(nextOfAny(schedules, Math.max(nowMs, claimMs))) : null,
    paused: pause,
    requested: view.request,
    ...(retrying && { retrying }),
    ...(owed && { unresolved: unresolvedOf(view, owed.times, running, retrying) }),
  };
}

function retryOf(ledger: Ledger, isRunning: boolean, nowMs: number): JobFacts['retrying'] {
  const { view } = ledger;
  const { run, pause, schedules } = view;
  if (!run?.retry) return undefined;
  const { attempt, attempts, atMs } = run.retry;
  const current = { fireTimeMs: run.fireTimeMs, attempt, attempts, atMs: null };
  if (atMs === undefined) return isRunning && run.outcome === 'running' && attempt > 1 ? current : undefined;
  const isOvertaken = awaitingRetry(view) === null || (!run.runsAll && nextOfAny(schedules, atMs) <= nowMs);
  const dueMs = Math.max(atMs, ...ledger.history.map((event) => (event.kind === 'resumed' ? event.atMs : 0)));
  const hasLapsed = pause === null && !isRunning && dueMs + RETRY_LAPSE_MS < nowMs;
  return isOvertaken || hasLapsed ? undefined : { ...current, attempt: attempt + 1, atMs };
}

/** Whether fire times without a run only wait for their turn. */
export function isWorkingOff(ledger: Ledger, lastRun: LastRun | null, nowMs: number): boolean {
  if (!lastRun?.runsAll || ledger.view.pause !== null) return false;
  const isBusy = lastRun.outcome === 'running' || nowMs < (lastRun.endedAtMs ?? 0) + MISSED_AFTER_MS;
  return isBusy || retryOf(ledger, false, nowMs) !== undefined;
}

/** What is owed, without what the replicas are seeing to: the backlog, a retry, and a run that is late or resumed. */
function unresolvedOf(
  view: JobView,
  owed: readonly OwedTimes[],
  running: LastRun | null,
  retrying: JobFacts['retrying'],
): readonly OwedTimes[] {
  const backlog = { fireTimeMs: Math.max(view.claimMs, view.run?.fireTimeMs ?? 0) + 1, lastFireTimeMs: Infinity };
  return owed.flatMap((each) => {
    if (each.outcome === 'failed' && retrying && covers(each, retrying.fireTimeMs)) return [];
    if (each.outcome !== 'missed' && each.outcome !== 'interrupted') return each;
    const past = each.outcome === 'missed' ? without(view, [each], backlog) : [each];
    return running ? without(view, past, onlyAt(running.fireTimeMs)) : past;
  });
}

/** The bad runs and the miss that any later success resolves. `unresolved` has the others. */
export function openOf({ retrying }: JobFacts, { view, summary }: Ledger): Pick<JobSummary, 'unresolved' | 'missed'> {
  const sinceMs = summary.owed?.sinceMs ?? Infinity;
  const lapsed = retrying ? null : awaitingRetry(view);
  const runs = lapsed
    ? [...summary.unresolved.filter(({ outcome }) => outcome !== 'failed'), lapsed]
    : summary.unresolved;
  return {
    unresolved: runs.filter(({ runsAll, fireTimeMs }) => !runsAll && !(fireTimeMs > sinceMs)),
    missed: Number(summary.missed?.lastFireTimeMs) > sinceMs ? null : summary.missed,
  };
}

function lastRunOf({ run, extra, claimMs, records, keys }: JobView, isAlive: IsAlive): LastRun | null {
  // A run without a record shows only in the claim's revision.
  const isClaimOlder = (records.get(keys.claim)?.modRevision ?? 0) < (records.get(keys.extra)?.modRevision ?? 0);
  if (extra !== null && extra.fencingToken > (run?.fencingToken ?? 0) && isClaimOlder)
    return runOf(extra, isAlive(extra));
  if (claimMs > (run?.fireTimeMs ?? -Infinity)) return { fireTimeMs: claimMs, outcome: 'unrecorded' };
  return run && runOf(run, isAlive(run));
}
