// What a replica should do about a job. A pure function of the job's records, its definition and the time.
import type { CronRunRecord } from '@latchkey/contracts';
import { defaultFireMs, hasSchedule, isFinished, latestFireMs, latestOrNext, scheduleOf } from '@latchkey/job-status';
import { nextAttempt, wasDue, whyGivenUp, type Attempt, type JobView, type RunSlot } from '@latchkey/job-status';
import { awaitingRetry, backlogOf, firstFireTimeIn } from '@latchkey/job-status';
import type { CronDefinition } from './cron-definition.js';

/** How long after its last start a requested run is resumed. A scheduled one is resumed until the next fire time. */
const RESUME_REQUEST_MS = 24 * 60 * 60_000;

export type Start = Attempt & {
  readonly type: 'start';
  readonly reason: 'due' | 'requested' | 'unfinished' | 'retry';
  readonly fireTimeMs: number;
  readonly slot: RunSlot;
  readonly request: CronRunRecord['request'];
  /** How many runs of this fire time have thrown and been retried. */
  readonly failures?: number;
};

export type Decision =
  | Start
  | { readonly type: 'giveUp'; readonly fireTimeMs: number; readonly why: string }
  | { readonly type: 'wait'; readonly fireTimeMs: number; readonly untilMs: number };

export type Moment = {
  readonly nowMs: number;
  /** The fire time for which this replica's timer has gone off. Null if a change of the records has woken it. */
  readonly firedMs: number | null;
  /** The name of this replica's client. */
  readonly service: string | undefined;
};

type Job = Pick<CronDefinition, 'schedule' | 'catchUp' | 'runsAll' | 'retry'>;

const FIRST = { type: 'start', attempt: 1, lostLocks: 0 } as const;

/**
 * Returns null if there is nothing to do. The result holds for the holder of the job's lock, to whom a run without an
 * outcome is over. Without the lock, any result but `wait` means that the replica should queue for it.
 */
export function decide(view: JobView, job: Job, moment: Moment): Decision | null {
  const asked = moment.firedMs === null ? requested(view, job, moment.nowMs) : null;
  if (asked !== null || view.pause !== null) return asked;
  const next = job.runsAll
    ? oldest(view, job, moment)
    : (scheduled(view, job, moment) ?? retried(view, job, moment.nowMs));
  // A request that waits for the same fire time would otherwise repeat it after its success.
  const waiting =
    view.request && next?.type === 'start' && (next.reason !== 'due' || job.runsAll || view.request.fireTimeMs !== null)
      ? requested(view, job, moment.nowMs)
      : null;
  return waiting?.fireTimeMs === next?.fireTimeMs ? waiting : next;
}

function scheduled(view: JobView, job: Job, moment: Moment): Decision | null {
  const { run, claimMs } = view;
  const dueMs = moment.firedMs ?? (job.catchUp ? latestDueMs(view, job, moment.nowMs) : -Infinity);
  if (job.catchUp && run?.fireTimeMs === dueMs && claimMs <= dueMs) return repeated(view, 'run');
  if (claimMs < dueMs) return due(dueMs);
  return job.catchUp && isOrphaned(view, moment) ? repeated(view, 'run') : null;
}

/** Whether the job had this past fire time, and it was neither started nor skipped by a pause. */
export function isUnstarted(view: JobView, schedule: Job['schedule'], fireMs: number): boolean {
  const { claimMs, run, extra, known, pause, summary } = view;
  if (pause !== null || claimMs >= fireMs || [run, extra].some((each) => each?.fireTimeMs === fireMs)) return false;
  if (Number(summary.throughMs) >= fireMs && summary.missed?.lastFireTimeMs !== fireMs) return false;
  // A role that may read only the claim has no other sign that the job had this schedule.
  if (known.length === 0) return claimMs > -Infinity && schedule(claimMs - 1) === claimMs;
  return known.some((each) => wasDue(each, fireMs));
}

const due = (fireTimeMs: number): Start => ({ ...FIRST, reason: 'due', fireTimeMs, slot: 'run', request: undefined });

/** With `catchUp: 'all'`, a fire time comes to its end, retries included, before the next one starts. */
function oldest(view: JobView, job: Job, moment: Moment): Decision | null {
  const { run, claimMs } = view;
  const nowMs = Math.max(moment.nowMs, moment.firedMs ?? 0);
  const isResumable = run?.fireTimeMs === claimMs && run.catchUp !== false;
  const current = retried(view, job, nowMs) ?? (isResumable ? repeated(view, 'run') : null);
  if (current !== null && current.type !== 'giveUp') return current;
  const [dueMs = moment.firedMs ?? -Infinity] = backlogOf(view, nowMs);
  if (dueMs > claimMs) return due(dueMs);
  // No timer announces the period that a change of the schedule would drop.
  const untilMs = firstFireTimeIn(view, { afterMs: claimMs, untilMs: job.schedule(nowMs) - 1 });
  return untilMs > nowMs && untilMs < Infinity ? { type: 'wait', fireTimeMs: untilMs, untilMs } : current;
}

/** The replica's own option decides, so a deploy that lowers or removes it takes effect at once. */
function retried(view: JobView, job: Job, nowMs: number): Decision | null {
  const run = awaitingRetry(view);
  const { attempt: failures = 0, atMs: untilMs = 0 } = run?.retry ?? {};
  if (run === null || failures >= (job.retry?.attempts ?? 0)) return null;
  if (!job.runsAll && job.schedule(untilMs) <= nowMs) return null;
  if (nowMs < untilMs) return { type: 'wait', fireTimeMs: run.fireTimeMs, untilMs };
  return { ...due(run.fireTimeMs), ...nextAttempt(view, run), reason: 'retry', failures };
}

/** A request, or the rest of a requested run. Neither waits for a pause to end. */
function requested(view: JobView, job: Job, nowMs: number): Start | null {
  if (view.request !== null) {
    const { fireTimeMs: givenMs, ...request } = view.request;
    const fireTimeMs = givenMs ?? defaultFireMs(view, nowMs) ?? nowMs - (nowMs % 1_000);
    // Claiming any other time could skip a fire time that is about to start.
    const nextMs = job.runsAll ? backlogOf(view, nowMs)[0] : latestFireMs(view, nowMs);
    const slot = (fireTimeMs > view.claimMs && fireTimeMs === nextMs) || fireTimeMs === view.claimMs ? 'run' : 'extra';
    return { ...FIRST, reason: 'requested', fireTimeMs, slot, request };
  }
  for (const slot of ['run', 'extra'] as const) {
    const run = view[slot];
    if (!job.catchUp || !run?.request || !run.catchUp || nowMs > run.startedAtMs + RESUME_REQUEST_MS) continue;
    const next = slot === 'extra' || run.fireTimeMs === view.claimMs ? repeated(view, slot) : null;
    if (next?.type === 'start') return next;
  }
  return null;
}

/** The schedule's latest past fire time, if the job had it then, under this schedule or a former one. */
function latestDueMs({ known, claimMs }: JobView, { schedule }: Job, nowMs: number): number {
  const sinceMs = Math.min(nowMs, ...known.map((each) => each.sinceMs));
  const fireMs = latestOrNext(schedule, { afterMs: Math.max(sinceMs, claimMs - 1), nowMs });
  return fireMs <= nowMs && (fireMs === claimMs || known.some((each) => wasDue(each, fireMs))) ? fireMs : -Infinity;
}

/**
 * Whether the job's latest fire time was started under a schedule that no replica has any more, because the deploy that
 * interrupted it has changed the schedule. While a replica has that schedule, the run is left to it.
 */
function isOrphaned(view: JobView, { nowMs, service }: Moment): boolean {
  const { run, claimMs, known, schedules } = view;
  if (run?.fireTimeMs !== claimMs || run.catchUp === false || isFinished(run)) return false;
  // Without checkpoints, two services may use one name for different functions on different schedules.
  if (run.instance?.name !== service && !view.records.has(view.keys.checkpoints + claimMs)) return false;
  const own = known.filter((each) => wasDue({ ...each, untilMs: null }, claimMs));
  const hasOwner = own.some((each) => hasSchedule(schedules, each));
  // A new time for a single run postpones it.
  const isSingle = own.some((each) => scheduleOf(each)(claimMs) === Infinity);
  return !hasOwner && !isSingle && latestFireMs(view, nowMs) <= claimMs;
}

function repeated(view: JobView, slot: RunSlot): Decision | null {
  const run = view[slot];
  if (run === null || isFinished(run)) return null;
  if (run.outcome === 'running' && run.fencingToken === view.releasedToken) return null;
  const { fireTimeMs, request } = run;
  const failures = (run.retry?.attempt ?? 1) - 1;
  const attempt = nextAttempt(view, run);
  const why = whyGivenUp(attempt);
  if (why !== null) return { type: 'giveUp', fireTimeMs, why };
  return { ...due(fireTimeMs), ...attempt, reason: 'unfinished', slot, request, failures };
}
