// The ordinary keys of a cron job. Replicas of different releases share them, so fields may only be added.
import type { InstanceInfo } from '../instance.js';

/** `sloppyRanges` accepts `0/5`. With `no-wildcard`, a list or range of times fires once a day when the clocks change. */
export const CRONER_OPTIONS = { sloppyRanges: true, fixedTimeRule: 'no-wildcard' } as const;

export type CronSchedule = { readonly expression: string; readonly timeZone: string };

export type CronJobRecord = {
  /** One method can have several. */
  readonly schedules: readonly CronSchedule[];
  /** When the job got these schedules, in ms since 1970. It cannot have missed an earlier fire time. */
  readonly sinceMs: number;
};

export type CronReplicaRecord = { readonly schedules: readonly CronSchedule[]; readonly instance: InstanceInfo | null };

/** The last run that a replica of 0.5 or later started. Times are that replica's, in ms since 1970. */
export type CronRunRecord = {
  readonly fireTimeMs: number;
  readonly startedAtMs: number;
  readonly endedAtMs: number | null;
  /**
   * `interrupted`: it lost its lock before it ended. A run that is `running` has crashed unless the job's lock is still
   * held under `fencingToken`.
   */
  readonly outcome: 'running' | 'succeeded' | 'failed' | 'interrupted';
  readonly error: string | null;
  /** Above 1 if `catchUp` has repeated the fire time. */
  readonly attempt: number;
  readonly fencingToken: number;
  readonly instance: InstanceInfo | null;
};

/** Every key begins with `claim`, because that prefix is what a job's role is granted. */
export class CronKeys {
  /** The last fire time that was started, in ISO 8601. It is also the name of the job's lock. */
  readonly claim: string;
  /** A `CronJobRecord`. */
  readonly job: string;
  /** A `CronRunRecord`. */
  readonly run: string;
  /** Followed by a session's lease, to which the key is attached: a `CronReplicaRecord`. */
  readonly replicas: string;

  constructor(name: string) {
    this.claim = `cron/${name}`;
    this.job = `${this.claim}#job`;
    this.run = `${this.claim}#run`;
    this.replicas = `${this.claim}#replica/`;
  }
}
