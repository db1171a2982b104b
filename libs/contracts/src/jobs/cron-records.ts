// The ordinary keys of a cron job. Replicas of different releases share them, so fields may only be added.
import type { InstanceInfo } from '../instance.js';

/** `sloppyRanges` accepts `0/5`. With `no-wildcard`, a list or range of times fires once a day when the clocks change. */
export const CRONER_OPTIONS = { sloppyRanges: true, fixedTimeRule: 'no-wildcard' } as const;

export type CronSchedule = { readonly expression: string; readonly timeZone: string };

/** Times are in ms since 1970. */
export type KnownSchedule = CronSchedule & {
  /** When the job first got the schedule. It cannot have missed an earlier fire time. */
  readonly sinceMs: number;
  /** When another schedule replaced it. */
  readonly untilMs: number | null;
};

/** The current schedules, of which one method can have several, and then the latest former ones. */
export type CronJobRecord = { readonly schedules: readonly KnownSchedule[] };

export const isSameSchedule = (one: CronSchedule, other: CronSchedule): boolean =>
  JSON.stringify([one.expression, one.timeZone]) === JSON.stringify([other.expression, other.timeZone]);

export type CronReplicaRecord = { readonly schedules: readonly CronSchedule[]; readonly instance: InstanceInfo | null };

/** The last run that a replica of 0.5 or later started. Times are that replica's, in ms since 1970. */
export type CronRunRecord = {
  readonly fireTimeMs: number;
  readonly startedAtMs: number;
  readonly endedAtMs: number | null;
  /**
   * `interrupted`: it lost its lock before it ended. A run that is `running` has crashed unless the job's lock is still
   * held under `fencingToken`, or the key `released` has that token.
   */
  readonly outcome: 'running' | 'succeeded' | 'failed' | 'interrupted';
  readonly error: string | null;
  /** Above 1 if `catchUp` has repeated the fire time. */
  readonly attempt: number;
  readonly fencingToken: number;
  readonly instance: InstanceInfo | null;
};

export const CRON_CLAIMS = 'cron/';
/** Apart from the claims, because programs list those and read every value as a fire time. */
export const CRON_RECORDS = 'latchkey-jobs/';

export class CronKeys {
  /** The last fire time that was started, in ISO 8601. It is also the name of the job's lock. */
  readonly claim: string;
  /** The folder of the other keys. A job also runs without a grant on it. */
  readonly records: string;
  /** A `CronJobRecord`. */
  readonly job: string;
  /** A `CronRunRecord`. */
  readonly run: string;
  /** The fencing token of the last run that released its lock before it ended. Attached to that run's session. */
  readonly released: string;
  /** Followed by a session's lease, to which the key is attached: a `CronReplicaRecord`. */
  readonly replicas: string;

  constructor(name: string) {
    this.claim = CRON_CLAIMS + name;
    this.records = `${CRON_RECORDS}${name}/`;
    this.job = `${this.records}job`;
    this.run = `${this.records}run`;
    this.released = `${this.records}released`;
    // With the longest name of a lock, this makes the longest key that a node accepts.
    this.replicas = `${this.records}lease-`;
  }
}
