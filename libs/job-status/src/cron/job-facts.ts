import type { CronReplicaRecord, CronRequestRecord, CronSchedule, Requester } from '@latchkey/contracts';
import { firstFireTimeIn, latestPlausible, MISSED_AFTER_MS } from './fire-times.js';
import type { JobRun } from './job-events.js';
import type { IsAlive, JobView } from './job-view.js';
import type { Ledger } from './ledger.js';
import { runOf } from './outcomes.js';
import { nextOfAny } from './schedules.js';

/** How long a run may take to return after its timeout. */
export const STUCK_AFTER_MS = 5_000;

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
};

/** What a job's records cannot tell. */
export type Observed = { readonly nowMs: number; readonly isAlive: IsAlive; readonly stalledSinceMs: number | null };

const finiteOrNull = (ms: number): number | null => (Number.isFinite(ms) ? ms : null);

export function factsOf(view: JobView, ledger: Ledger, { nowMs, isAlive, stalledSinceMs }: Observed): JobFacts {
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
  return {
    name,
    schedules,
    replicaCount: replicas.length,
    replicas,
    lastRun,
    lastSuccessAtMs: lastSuccess?.endedAtMs ?? null,
    failureCount,
    missedSinceMs: finiteOrNull(missedMs),
    overdueSinceMs: dueMs < nowMs ? dueMs : null,
    stalledSinceMs: running === null ? null : stalledSinceMs,
    stuckSinceMs: timeoutAtMs + STUCK_AFTER_MS < nowMs ? timeoutAtMs : null,
    nextFireTimeMs: isScheduled ? finiteOrNull(nextOfAny(schedules, Math.max(nowMs, claimMs))) : null,
    paused: pause,
    requested: view.request,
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
