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
  /** When a deploy last brought it back, which may keep its `sinceMs`. */
  readonly returnedMs?: number;
};

/** The current schedules, of which one method can have several, and then the latest former ones. */
export type CronJobRecord = { readonly schedules: readonly KnownSchedule[] };

export const isSameSchedule = (one: CronSchedule, other: CronSchedule): boolean =>
  JSON.stringify([one.expression, one.timeZone]) === JSON.stringify([other.expression, other.timeZone]);

export type CronReplicaRecord = {
  readonly schedules: readonly CronSchedule[];
  readonly instance: InstanceInfo | null;
  /** Always true. Without it, the tools of 1.0.0 take the replica for one that ignores `pause` and `request`. */
  readonly obeysControls?: boolean;
  readonly catchUp?: boolean;
  /** It has `catchUp: 'all'`. */
  readonly runsAll?: boolean;
  /** Its option. While every replica has it, the latest successes may wait in the summary. */
  readonly compactHistory?: boolean;
  /** The fire time of a run that has lost its lock but has not returned. The replica starts no scheduled run meanwhile. */
  readonly stuckFireTimeMs?: number;
};

/** Who asked for a control, as that client says it. The time is the client's, in ms since 1970. */
export type Requester = { readonly author: string; readonly comment: string | null; readonly atMs: number };

/** Asks for a run. With null, the replica takes the job's default fire time. */
export type CronRequestRecord = Requester & { readonly fireTimeMs: number | null };

/** The last run that a replica of 0.5 or later started. Times are that replica's, in ms since 1970. */
export type CronRunRecord = {
  readonly fireTimeMs: number;
  readonly startedAtMs: number;
  readonly endedAtMs: number | null;
  /**
   * `interrupted`: it was stopped or lost its lock. A run that is `running` is over unless the job's lock is still
   * held under `fencingToken`, or the key `released` has that token.
   */
  readonly outcome: 'running' | 'succeeded' | 'failed' | 'interrupted';
  readonly error: string | null;
  /** Above 1 if `catchUp` has repeated the fire time after a crash. */
  readonly attempt: number;
  readonly fencingToken: number;
  readonly instance: InstanceInfo | null;
  /** The option of the replica that ran it. Absent before 0.6. */
  readonly catchUp?: boolean;
  /** That option was `'all'`. */
  readonly runsAll?: boolean;
  /** With the option `retry`: which of how many attempts this is, and after a failure when the next is due, if there is one. */
  readonly retry?: { readonly attempt: number; readonly attempts: number; readonly atMs?: number };
  readonly timeoutMs?: number;
  /** A run that has timed out is stored as `failed`, which keeps a replica of 0.5 from repeating it. */
  readonly timedOutAtMs?: number;
  /** `stop` is stored as soon as the replica begins to stop, because the process may be killed before the run ends. */
  readonly interruptedBy?: 'stop' | 'lostLock' | 'crash';
  /** How many earlier runs of this fire time lost their lock in a process that survived. */
  readonly lostLocks?: number;
  /** How many runs in a row before this one ended unfinished, and left the checkpoint as it was. Absent before 0.7. */
  readonly interruptions?: number;
  /** A hash of the checkpoint from which the run started, if it had one. Absent before 0.7. */
  readonly checkpointHash?: string;
  /** It was requested for a time at which the job does not fire, so its success makes up for no other time. */
  readonly isOffSchedule?: boolean;
  /** Who asked for the run. `id` is the revision that created the request. */
  readonly request?: Requester & { readonly id: number };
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
  /** A `CronRunRecord` of the claimed fire time. */
  readonly run: string;
  /** A `CronRunRecord` of any other fire time, which only a request can start. */
  readonly extra: string;
  /** The recent runs, misses and controls. */
  readonly history: string;
  /** The last success, and what has gone wrong since. */
  readonly summary: string;
  /** A `Requester`, while the job is paused. */
  readonly pause: string;
  /** A `CronRequestRecord`, until its run starts. Attached to the requester's lease, so that it cannot fire days later. */
  readonly request: string;
  /** Followed by a fire time in ms since 1970: what its runs last saved. */
  readonly checkpoints: string;
  /** The fencing token of the last run that released its lock before it ended. Attached to that run's session. */
  readonly released: string;
  /** Written and deleted at once, to read the cluster's time. */
  readonly clock: string;
  /** Followed by a session's lease, to which the key is attached: a `CronReplicaRecord`. */
  readonly replicas: string;

  constructor(name: string) {
    this.claim = CRON_CLAIMS + name;
    this.records = `${CRON_RECORDS}${name}/`;
    this.job = `${this.records}job`;
    this.run = `${this.records}run`;
    this.extra = `${this.records}extra`;
    this.history = `${this.records}history`;
    this.summary = `${this.records}summary`;
    this.pause = `${this.records}pause`;
    this.request = `${this.records}request`;
    this.checkpoints = `${this.records}saved-`;
    this.released = `${this.records}released`;
    this.clock = `${this.records}clock`;
    // With the longest name of a lock, this makes the longest key that a node accepts.
    this.replicas = `${this.records}lease-`;
  }
}
