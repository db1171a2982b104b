// The values of a job's keys `history` and `summary`. Releases share them, so fields and kinds may only be added.
import type { CronRunRecord, Requester } from '@latchkey/contracts';

/** One start of a job's function. Times are in ms since 1970. */
export type JobRun = Omit<CronRunRecord, 'outcome'> & {
  readonly outcome: CronRunRecord['outcome'] | 'crashed' | 'timedOut';
};

/** Consecutive fire times, from `fireTimeMs` to `lastFireTimeMs`. */
export type FireTimes = { readonly fireTimeMs: number; readonly lastFireTimeMs: number };

/**
 * An entry of a job's history. Fire times are `missed` if no replica started them, `skipped` if the job was paused, and
 * `unrecorded` if they were left to replicas that keep no history. An entry with `dismissed` says who took the
 * failed and missed fire times in its span off the job's problems.
 */
export type JobEvent =
  | (JobRun & { readonly kind: 'run' })
  | (FireTimes & { readonly kind: 'missed' | 'skipped' | 'unrecorded'; readonly dismissed?: Requester })
  | (Requester & { readonly kind: 'paused' | 'resumed' | 'removed' });

/** The key that holds a run: `run` for the claimed fire time, and `extra` for any other. */
export type RunSlot = 'run' | 'extra';

/** Fire times that have not succeeded. `several` stands for too many to list, and may have successes among them. */
export type OwedTimes = FireTimes & {
  readonly outcome: 'missed' | 'several' | Exclude<JobRun['outcome'], 'running' | 'succeeded'>;
  readonly error?: string | undefined;
};

/** Successes that follow the history's run with the token `after`. `recent-runs.ts` has the format. */
export type RecentRuns = { readonly after: number; readonly rows: readonly (readonly number[])[] };

/** What must outlast the bounded history. */
export type JobSummary = {
  /** The history accounts for every fire time up to this one. */
  readonly throughMs: number | null;
  /** The fencing token of each slot's last run that is in the history. */
  readonly entered: Partial<Record<RunSlot, number>>;
  readonly lastSuccess: { readonly fireTimeMs: number; readonly endedAtMs: number } | null;
  /** How many runs have failed, timed out or crashed since then. */
  readonly failureCount: number;
  /** For each bad outcome, the latest run that no success has made up for. */
  readonly unresolved: readonly JobRun[];
  readonly missed: FireTimes | null;
  /** The fire time of each run that was taken for crashed, and then reported that it had only been interrupted. */
  readonly refunds: readonly number[];
  /** With `catchUp: 'all'`, the fire times after `sinceMs` that need a person. That is null once the option is gone. */
  readonly owed?: { readonly sinceMs: number | null; readonly times: readonly OwedTimes[] } | undefined;
  readonly recent?: RecentRuns | undefined;
};
