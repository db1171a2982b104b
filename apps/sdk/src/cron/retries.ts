import type { CronRunRecord } from '@latchkey/contracts';
import { outcomeOf } from '@latchkey/job-status';
import type { JobLog } from '../jobs/job-logger.js';
import type { CronDefinition } from './cron-definition.js';
import { timeOf } from './missed-runs.js';

/** Where the doubling ends, unless the first delay is longer. */
const MAX_DELAY_MS = 60 * 60_000;

type Job = Pick<CronDefinition, 'name' | 'schedule' | 'catchUp' | 'runsAll' | 'retry'>;

/** The record of a run that has ended, with the time of its retry if it gets one. */
export function withRetry(run: CronRunRecord, job: Job, log: Pick<JobLog, 'warn'>): CronRunRecord {
  if (!run.retry || !job.retry || outcomeOf(run) !== 'failed') return run;
  const { attempt, attempts } = run.retry;
  const { backoffMs } = job.retry;
  const endMs = Number(run.endedAtMs);
  const atMs = endMs + Math.ceil(Math.min(backoffMs * 2 ** (attempt - 1), Math.max(backoffMs, MAX_DELAY_MS)));
  const what = `${timeOf(run.fireTimeMs)} after attempt ${attempt} of ${attempts}`;
  // Without `catchUp`, the fire times that passed during the run are skipped.
  // With it, count from the start: a new schedule can have earlier times that were never due. One that is due overtakes the retry.
  const nextMs = job.schedule(job.catchUp ? Math.max(run.fireTimeMs, run.startedAtMs) : endMs);
  if (attempt < attempts && (job.runsAll || atMs < nextMs)) {
    log.warn(`${job.name} retries ${what}, at ${timeOf(atMs)}`);
    return { ...run, retry: { attempt, attempts, atMs } };
  }
  log.warn(`${job.name} gives up on ${what}${attempt < attempts ? ': its next fire time comes before the retry' : ''}`);
  return run;
}
