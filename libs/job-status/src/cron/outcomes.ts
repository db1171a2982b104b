// What a run counts as. The log, the history, the status and the next attempt all derive from `outcomeOf`.
import type { CronRunRecord } from '@latchkey/contracts';
import type { JobRun } from './job-events.js';
import type { JobView } from './job-view.js';

/** How often a fire time may crash. A run that kills its process must not go on to kill every replica for ever. */
export const MAX_ATTEMPTS = 3;
/** A lost lock is no crash, but it has a limit too, because a run that starves its process can cause it each time. */
export const MAX_LOST_LOCKS = 10;

export type Attempt = { readonly attempt: number; readonly lostLocks: number };

/** What a replica stores about the end of its run. With `running`, it has stored only why the run was about to end. */
export type RunEnd = Pick<CronRunRecord, 'outcome' | 'interruptedBy' | 'timedOutAtMs'>;
type Outcome = 'succeeded' | 'failed' | 'timedOut' | 'crashed' | 'stopped' | 'lostLock';

/** The outcome of a run that is over, whether or not its process lived to say so. */
export function outcomeOf({ outcome, interruptedBy, timedOutAtMs }: RunEnd): Outcome {
  if (timedOutAtMs !== undefined) return 'timedOut';
  if (outcome !== 'running' && outcome !== 'interrupted') return outcome;
  if (interruptedBy === 'stop') return 'stopped';
  // A replica of 0.5 gives no cause, and stores `interrupted` only for a lost lock.
  return outcome === 'running' || interruptedBy === 'crash' ? 'crashed' : 'lostLock';
}

/** A stored run as people see it. @param isAlive whether a run that has stored no end still has its lock or session */
export function runOf(record: CronRunRecord, isAlive: boolean): JobRun {
  const outcome = record.outcome === 'running' && isAlive ? 'running' : outcomeOf(record);
  return { ...record, outcome: outcome === 'stopped' || outcome === 'lostLock' ? 'interrupted' : outcome };
}

/** Whether the run has come to an end that `catchUp` does not repeat. */
export const isFinished = (run: RunEnd): boolean => ['succeeded', 'failed', 'timedOut'].includes(outcomeOf(run));

/** The counts of the run that follows an unfinished one. */
export function nextAttempt({ summary }: JobView, run: CronRunRecord): Attempt {
  const refunds = summary.refunds.filter((fireTimeMs) => fireTimeMs === run.fireTimeMs).length;
  // A replica of 0.5 does not tell a deploy from a crash, so its runs never use up the last attempt.
  const maxAttempt = run.catchUp === undefined ? MAX_ATTEMPTS : Infinity;
  return {
    attempt: Math.min(maxAttempt, Math.max(1, run.attempt + Number(outcomeOf(run) === 'crashed') - refunds)),
    lostLocks: (run.lostLocks ?? 0) + Number(outcomeOf(run) === 'lostLock') + refunds,
  };
}

/** Why this attempt is not made, or null. */
export function whyGivenUp({ attempt, lostLocks }: Attempt): string | null {
  if (attempt > MAX_ATTEMPTS) return `${MAX_ATTEMPTS} runs crashed or lost their lock`;
  // A run counts as crashed until it reports back, which may be after its successor has started.
  return lostLocks + attempt > MAX_LOST_LOCKS ? `${MAX_LOST_LOCKS} runs lost their lock` : null;
}

/** The job's last scheduled run, if it has failed and its retry has not started. */
export const awaitingRetry = ({ run, claimMs }: JobView): CronRunRecord | null =>
  run?.retry?.atMs !== undefined && run.fireTimeMs === claimMs ? run : null;

export const ENDINGS: Readonly<Record<JobRun['outcome'], string>> = {
  running: 'goes on',
  succeeded: 'succeeded',
  failed: 'failed',
  crashed: 'crashed',
  interrupted: 'was interrupted',
  timedOut: 'timed out',
};
