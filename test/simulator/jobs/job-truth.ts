// What really happened to the job. All times are those of the true calendar.
import { CronKeys } from '@latchkey/contracts';
import type { JobEvent, JobRun, JobStatus } from '@latchkey/job-status';
import type { SdkClient } from '../clients/sdk-client.js';
import type { Calendar } from './calendar.js';
import { ScheduleSpans, type Span } from './schedule-spans.js';
import { StoredKeys, type StoredKey } from './stored-keys.js';
import { timeOf, type Timetable } from './timetables.js';

export const JOB = 'billing';
export const KEYS: CronKeys = new CronKeys(JOB);
/** The figures of docs/reference/jobs.md. They are not imported, because the SDK is under test. */
export const PROMISED = { attempts: 3, lostLocks: 10, missedMs: 5_000, stuckMs: 5_000, events: 30, checkpoints: 5 };
/** How long a healthy replica may take to tell a healthy cluster something. */
export const REPORT_MS = 250;

export type Policy = { readonly runsAll?: boolean; readonly retry?: Record<'attempts' | 'backoffMs', number> };

export type Release = {
  readonly version: number;
  readonly timetable: Timetable;
  readonly timeoutMs: number | null;
  readonly flaw: 'throws' | 'crashes' | 'hangs' | 'crash loop' | 'disabled' | null;
};

export type Replica = {
  readonly sdk: SdkClient;
  readonly release: Release;
  readonly offsetMs: number;
  /** When `cron()` resolved. */
  readonly servingSinceMs: number;
  /** When it called `stop()` or `close()`. */
  readonly stoppedAtMs: number;
  readonly isEnded: boolean;
  /** Whether `close()` has resolved without a fault. */
  readonly hasClosedWell: boolean;
  /** It is alive, and neither it nor the cluster has had a fault lately. */
  readonly isWell: boolean;
  readonly wasWellAt: (ms: number) => boolean;
  /** It has had the chance to tell the cluster all that happened until then. */
  readonly heardUntilMs: number;
};

/** One call of the function. */
export type Call = {
  readonly startedAtMs: number;
  /** The error of the replica's clock. */
  readonly aheadMs: number;
  readonly signal: AbortSignal;
  hangs: boolean;
  usesCheckpoints: boolean;
  hasSaveFailed: boolean;
  timedOutAtMs: number | null;
  end: Record<'hasThrown' | 'wasCutShort' | 'wasStopping', boolean> | null;
  endedAtMs: number;
};

/** A start that the cluster has committed. */
export type Run = {
  readonly token: number;
  readonly fireMs: number;
  /** When its replica got the lock. */
  readonly grantedAtMs: number;
  readonly startedAtMs: number;
  readonly replica: Replica;
  /** The unique comment of the operator's request. */
  readonly request: string | null;
  /** Whether it has the job's claim, which a requested run of an old date has not. */
  readonly isClaimed: boolean;
  /** As its record says. `obeyedControls` checks that. */
  readonly isOffSchedule: boolean;
  call: Call | null;
  lockEndedAtMs: number;
  /** What the history last said, and since when. `trueOutcomes` checks it, so that other checks can build on it. */
  outcome: JobRun['outcome'];
  outcomeSinceMs: number;
  readonly formerOutcomes: JobRun['outcome'][];
};

/** What an operator sees. */
export type Shown = { readonly status: JobStatus; readonly history: readonly JobEvent[] };

export const textOf = ({ token, fireMs, replica }: Run): string =>
  `run ${token} for ${timeOf(fireMs)} on ${replica.sdk.options.name}`;

export const isUnfinished = ({ outcome }: Run): boolean => outcome === 'crashed' || outcome === 'interrupted';

/** A run that was repeated before it could report its end has used an attempt too. */
export const crashCountOf = (chain: readonly Run[]): number =>
  chain.filter(({ outcome, formerOutcomes, outcomeSinceMs }, index) => {
    const isLate = outcome !== 'interrupted' && outcomeSinceMs > (chain[index + 1]?.startedAtMs ?? Infinity);
    return outcome === 'crashed' || (isLate && formerOutcomes.includes('crashed'));
  }).length;

export class JobTruth {
  readonly keys: StoredKeys = new StoredKeys();
  readonly replicas: Replica[] = [];
  /** These three start again when the job is removed. */
  runs: Run[] = [];
  pauses: Span[] = [];
  schedules: ScheduleSpans;
  /** How far the time of a change may be off in the records. */
  readonly slackMs: number;
  clusterWellSinceMs = Infinity;
  readonly unlockedTokens: Set<number> = new Set();
  /** When a request was last stored or deleted. */
  requestedAtMs: number = -Infinity;
  /** The last run whose function each replica without `timeoutMs` has called. A removal of the job does not end it. */
  readonly awaited: Map<Replica, Run> = new Map();

  constructor(
    readonly calendar: Calendar,
    readonly catchUp: boolean,
    /** How far a replica's clock may be off. */
    readonly skewMs: number,
    readonly policy: Policy = {},
  ) {
    this.slackMs = skewMs + 2 * REPORT_MS;
    this.schedules = new ScheduleSpans(this.slackMs);
  }

  get nowMs(): number {
    return this.calendar.nowMs;
  }

  get queue(): readonly StoredKey[] {
    return this.keys.queueOf(KEYS.claim);
  }

  get holdingRun(): Run | undefined {
    const last = this.runs.at(-1);
    return last?.lockEndedAtMs === Infinity ? last : undefined;
  }

  get claimedRun(): Run | undefined {
    return this.runs.findLast(({ isClaimed }) => isClaimed);
  }

  get successes(): readonly Run[] {
    return this.runs.filter(({ outcome }) => outcome === 'succeeded');
  }

  /** Those that make up for earlier fire times. */
  get scheduledSuccesses(): readonly Run[] {
    return this.successes.filter(({ isOffSchedule }) => !isOffSchedule);
  }

  /** Also those that are starting or stopping. */
  get scheduling(): readonly Replica[] {
    return this.replicas.filter(({ isEnded, release }) => !isEnded && release.flaw !== 'disabled');
  }

  get serving(): readonly Replica[] {
    return this.replicas.filter(
      (each) => each.servingSinceMs < Infinity && each.stoppedAtMs === Infinity && !each.isEnded,
    );
  }

  /** Those that the cluster knows, which includes a dead one until its session ends. */
  get announced(): readonly Replica[] {
    return this.keys.under(KEYS.replicas).flatMap((key) => this.ownerOf(key) ?? []);
  }

  /** The awaited runs that have lost their lock, and have not returned. */
  get strays(): readonly Run[] {
    return [...this.awaited.values()].filter(
      (run) => !run.replica.isEnded && run.call?.end === null && run !== this.holdingRun,
    );
  }

  /** Whether an operator may have allowed the run's replica to go on beside it. A replica that is unwell hears of that late. */
  mayBeGivenUp({ token, grantedAtMs, replica }: Run): boolean {
    if (this.unlockedTokens.has(token)) return true;
    return (
      this.keys.has(KEYS.request) || this.requestedAtMs > (replica.wasWellAt(grantedAtMs) ? grantedAtMs - REPORT_MS : 0)
    );
  }

  get isPaused(): boolean {
    return this.keys.has(KEYS.pause);
  }

  ownerOf({ leaseId }: StoredKey): Replica | undefined {
    return this.replicas.findLast(({ sdk }) => leaseId !== null && sdk.owns(leaseId));
  }

  /** The runs that share their attempts with this one. */
  chainOf({ fireMs, request }: Run): readonly Run[] {
    return this.runs.filter((each) => each.fireMs === fireMs && each.request === request);
  }

  /** When this run's retry is due, if it has one left. */
  retryAtMs(run: Run | undefined): number | null {
    const { retry } = this.policy;
    if (!retry || run?.outcome !== 'failed' || run.request !== null) return null;
    const chain = this.chainOf(run).filter(({ token }) => token <= run.token);
    // A failure that is reported after its repeat has started was repeated as a crash.
    const { length } = chain.filter(
      (each, index) => each.outcome === 'failed' && each.outcomeSinceMs <= (chain[index + 1]?.startedAtMs ?? Infinity),
    );
    return length < retry.attempts ? Number(run.call?.endedAtMs) + retry.backoffMs * 2 ** (length - 1) : null;
  }

  /** Whether the last run has a retry that no fire time can have ended. */
  get isRetrySure(): boolean {
    const { claimedRun: run, schedules, nowMs, slackMs, policy } = this;
    const atMs = this.retryAtMs(run);
    if (run === undefined || atMs === null) return false;
    const untilMs = Math.max(nowMs, atMs) + 2 * slackMs;
    const isOvertaken = !policy.runsAll && schedules.fireTimes(run.fireMs, untilMs).length > 0;
    return !isOvertaken && run.outcomeSinceMs < Number(run.call?.endedAtMs) + REPORT_MS;
  }

  forget(): void {
    [this.runs, this.pauses] = [[], []];
    this.schedules = new ScheduleSpans(this.slackMs);
    // A replica without a session cannot prevent the removal, and brings the job back.
    for (const { release, servingSinceMs } of this.scheduling)
      this.schedules.used(release.timetable, Math.min(servingSinceMs, this.nowMs));
  }
}
