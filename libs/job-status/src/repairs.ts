// What ends the trouble of a job or a group, for the list of problems.
import { PROBLEM_AFTER_MS } from '@latchkey/contracts';
import type { JobStatus } from './cron/cron-status.js';
import type { JobProblem } from './cron/job-problems.js';
import type { JobView } from './cron/job-view.js';
import type { GroupStatus } from './group-status.js';

const MAX_SLOW_PAUSE_MS = 3_600_000;

/** What a person must do, or else a rerun. With `hungToken`, that run must first lose its lock, and `isResumed` saves the rerun. */
export type Repair = { readonly remedy: string } | { readonly hungToken?: number; readonly isResumed?: boolean };

const has = ({ problems }: JobStatus, ...kinds: readonly JobProblem['kind'][]): boolean =>
  problems.some(({ kind }) => kinds.includes(kind));

/** Whether a fire time has gone wrong, and no run that has begun will make up for it. */
export const needsRerun = (job: JobStatus): boolean =>
  job.unresolved?.length
    ? job.unresolved.some(({ outcome }) => outcome !== 'several')
    : job.lastRun?.outcome !== 'running' && has(job, 'missed', 'failed', 'crashed', 'interrupted');

/** Whether the job works, and only takes longer than its schedule allows. It then skips fire times without harm. */
export function isOnlySlow(job: JobStatus, { records, keys }: JobView, nowMs: number): boolean {
  const { lastRun: run, problems, unresolved, missedSinceMs } = job;
  if (run?.startedAtMs === undefined || unresolved?.length) return false;
  if (problems.some(({ kind }) => kind !== 'overdue' && kind !== 'missed')) return false;
  if (run.outcome === 'running') {
    const savedAtMs = records.get(keys.checkpoints + run.fireTimeMs)?.updatedAtMs ?? 0;
    return nowMs - Math.max(savedAtMs, run.startedAtMs) < PROBLEM_AFTER_MS;
  }
  // The next fire time will make up for those that passed during the run.
  const endedAtMs = run.endedAtMs ?? 0;
  const isSkipped = missedSinceMs !== null && missedSinceMs > run.startedAtMs && missedSinceMs <= endedAtMs;
  return isSkipped && nowMs - endedAtMs < Math.min(endedAtMs - run.startedAtMs, MAX_SLOW_PAUSE_MS);
}

export function repairOfJob(job: JobStatus, { releasedToken }: JobView): Repair {
  const { replicaCount, stalledSinceMs, stuckSinceMs, lastRun, paused } = job;
  const token = stuckSinceMs !== null || has(job, 'stalled', 'overdue') ? lastRun?.fencingToken : undefined;
  if (
    token !== undefined &&
    token !== releasedToken &&
    paused === null &&
    replicaCount > Number(stalledSinceMs !== null)
  )
    return { hungToken: token, isResumed: lastRun?.catchUp === true && stuckSinceMs === null };
  if (has(job, 'stalled', 'stuck', 'overdue')) return { remedy: 'restart the instance on which the run hangs' };
  if (has(job, 'blocked')) return { remedy: 'correct the clock, and delete the key cron/<name>' };
  if (replicaCount === 0) return { remedy: 'start the service; if the job is retired, remove it with --remove' };
  if (needsRerun(job)) return paused === null ? {} : { remedy: 'it is paused; once it may run, use --rerun' };
  if (has(job, 'inconsistent')) return { remedy: 'deploy the same schedule, time zone and role to all replicas' };
  return {
    remedy:
      lastRun?.outcome === 'running'
        ? 'wait for the run that has begun'
        : 'check those fire times, and settle them with --dismiss',
  };
}

export function repairOfGroup({ members, partitions }: GroupStatus): Repair {
  if (members.length === 0) return { remedy: 'start the service; if the group is retired, delete it with --reset' };
  if (partitions.some(({ state }) => state === 'stuck'))
    return { remedy: 'restart the instance whose handler is stuck' };
  if (partitions.some(({ error }) => error !== null))
    return { remedy: 'fix the cause of the error; the partition then starts again by itself' };
  if (partitions.some(({ state }) => state === 'unassigned')) return { remedy: 'add a replica, or raise max' };
  return { remedy: 'fix that cause, or restart the instance that it names' };
}
