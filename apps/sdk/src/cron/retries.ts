import type { CronRunRecord } from '@latchkey/contracts';
import { outcomeOf } from '@latchkey/job-status';
import type { CronDefinition } from './cron-definition.js';
import { timeOf } from './missed-runs.js';

/** Where the doubling ends, unless the first delay is longer. */
const MAX_DELAY_MS = 60 * 60_000;

/** The record of a run that has ended, with the time of its retry if it gets one, and a line for the log. */
export function withRetry(
  run: CronRunRecord,
  job: CronDefinition,
): { readonly run: CronRunRecord; readonly line?: string } {
  if (!run.retry || !job.retry || outcomeOf(run) !== 'failed') return { run };
  const { attempt, attempts } = run.retry;
  const { backoffMs } = job.retry;
  const endMs = Number(run.endedAtMs);
  const atMs = endMs + Math.ceil(Math.min(backoffMs * 2 ** (attempt - 1), Math.max(backoffMs, MAX_DELAY_MS)));
  const what = `${timeOf(run.fireTimeMs)} after attempt ${attempt} of ${attempts}`;
  if (attempt >= attempts) return { run, line: `${job.name} gives up on ${what}` };
  // Without `catchUp`, the fire times that passed during the run are skipped.
  if (!job.runsAll && job.schedule(job.catchUp ? run.fireTimeMs : endMs) <= atMs)
    return { run, line: `${job.name} gives up on ${what}: its next fire time comes before the retry` };
  return {
    run: { ...run, retry: { attempt, attempts, atMs } },
    line: `${job.name} retries ${what}, at ${timeOf(atMs)}`,
  };
}
