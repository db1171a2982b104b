// What ends the trouble of a job or a group, for the list of problems.
import type { JobStatus } from './cron/cron-status.js';
import type { JobProblem } from './cron/job-problems.js';
import type { JobView } from './cron/job-view.js';
import type { GroupStatus } from './group-status.js';

/** What a person must do, or else a rerun. With `hungToken`, that run must first lose its lock. */
export type Repair = { readonly remedy: string } | { readonly hungToken?: number };

const has = ({ problems }: JobStatus, ...kinds: readonly JobProblem['kind'][]): boolean =>
  problems.some(({ kind }) => kinds.includes(kind));

/** Whether a fire time has gone wrong, and no run that has begun will make up for it. */
export const needsRerun = (job: JobStatus): boolean =>
  job.unresolved?.length
    ? job.unresolved.some(({ outcome }) => outcome !== 'several')
    : job.lastRun?.outcome !== 'running' && has(job, 'missed', 'failed', 'crashed', 'interrupted');

export function repairOfJob(job: JobStatus, { releasedToken }: JobView): Repair {
  const { replicaCount, stalledSinceMs, stuckSinceMs, lastRun, paused } = job;
  const token = stuckSinceMs !== null || has(job, 'stalled', 'overdue') ? lastRun?.fencingToken : undefined;
  if (
    token !== undefined &&
    token !== releasedToken &&
    paused === null &&
    replicaCount > Number(stalledSinceMs !== null)
  )
    return { hungToken: token };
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
