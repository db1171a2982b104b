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
 * `unrecorded` if they were left to replicas that keep no history.
 */
export type JobEvent =
  | (JobRun & { readonly kind: 'run' })
  | (FireTimes & { readonly kind: 'missed' | 'skipped' | 'unrecorded' })
  | (Requester & { readonly kind: 'paused' | 'resumed' | 'removed' });

/** The key that holds a run: `run` for the claimed fire time, and `extra` for any other. */
export type RunSlot = 'run' | 'extra';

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
};
