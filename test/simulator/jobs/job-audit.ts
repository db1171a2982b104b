import type { CronRunRecord } from '@latchkey/contracts';
import { checkStart } from '../invariants/allowed-starts.js';
import { checkPeriods } from '../invariants/every-period.js';
import { IdleJobs } from '../invariants/idle-jobs.js';
import type { Report } from '../invariants/invariant.js';
import { JobCheckpoints } from '../invariants/job-checkpoints.js';
import { KeptPeriods } from '../invariants/kept-periods.js';
import { ObeyedControls } from '../invariants/obeyed-controls.js';
import type { OneSuccess } from '../invariants/one-success.js';
import { OwedRuns } from '../invariants/owed-runs.js';
import { checkOutcomes } from '../invariants/true-outcomes.js';
import { checkProblems } from '../invariants/true-problems.js';
import { hashOf } from '../world/random.js';
import { KEYS, textOf, type JobTruth, type Run, type Shown } from './job-truth.js';
import { readShown } from './shown-job.js';
import type { Changes, Revision } from './stored-keys.js';

type Parts = {
  readonly truth: JobTruth;
  readonly once: OneSuccess;
  readonly as: (invariant: string) => Report;
  readonly note: (what: string, detail?: string) => void;
};

/** Follows the committed revisions, and runs the checks of a job after each of them and as time passes. */
export class JobAudit {
  readonly checkpoints: JobCheckpoints;
  readonly controls: ObeyedControls;
  readonly idle: IdleJobs;
  readonly owed: OwedRuns;
  readonly periods: KeptPeriods;
  shown: Shown | null = null;
  /** Reading the status takes microtasks, so each step ends before the simulator's next event. */
  private steps = Promise.resolve();
  private lastToken = 0;
  private grant = { token: 0, atMs: 0 };

  constructor(private readonly parts: Parts) {
    const { truth, as } = parts;
    this.checkpoints = new JobCheckpoints(as('jobCheckpoints'), truth);
    this.controls = new ObeyedControls(as('obeyedControls'), truth);
    this.idle = new IdleJobs(as('idleJobs'), truth);
    this.periods = new KeptPeriods(as('keptPeriods'), truth);
    this.owed = new OwedRuns(as('owedRuns'), truth);
  }

  committed(revision: Revision): void {
    this.steps = this.steps.then(() => this.apply(revision));
  }

  poll(): Promise<void> {
    return (this.steps = this.steps.then(async () => {
      const { truth } = this.parts;
      const { schedules, nowMs } = truth;
      for (const { release } of [...truth.scheduling, ...truth.announced]) schedules.used(release.timetable, nowMs);
      if (truth.serving.some(({ isWell }) => isWell)) schedules.endUnused(nowMs);
      await this.inspect();
      this.idle.poll();
      this.owed.poll();
    }));
  }

  private async apply(revision: Revision): Promise<void> {
    const { truth, once, note } = this.parts;
    const changes = truth.keys.apply(revision);
    once.committed(changes);
    const keys = [...changes.keys()].filter((key) => !key.includes('once/'));
    if (keys.length === 0) return;
    for (const key of keys) {
      const value = changes.get(key)?.value.trim() ?? 'deleted';
      note('job key', `${key} ${key === KEYS.history ? hashOf(value) : value}`);
    }
    this.idle.written(keys);
    this.controls.committed(changes);
    this.follow(changes);
    this.checkpoints.committed(changes);
    await this.inspect();
  }

  private follow(changes: Changes): void {
    const { truth } = this.parts;
    const { nowMs, holdingRun, pauses, schedules } = truth;
    const token = truth.queue[0]?.createRevision ?? 0;
    if (token !== this.grant.token) this.grant = { token, atMs: nowMs };
    if (holdingRun && holdingRun.token !== token) holdingRun.lockEndedAtMs = nowMs;
    if (changes.has(KEYS.request)) truth.requestedAtMs = nowMs;
    if (changes.get(KEYS.job) === null) return truth.forget();
    if (changes.has(KEYS.job)) schedules.definedAtMs = Math.min(schedules.definedAtMs, nowMs);
    const pause = pauses.find(({ untilMs }) => untilMs === Infinity);
    if (truth.isPaused && !pause) pauses.push({ fromMs: nowMs, untilMs: Infinity });
    if (!truth.isPaused && pause) pause.untilMs = nowMs;
    for (const key of [KEYS.run, KEYS.extra]) {
      const record: CronRunRecord | null = JSON.parse(changes.get(key)?.value ?? 'null');
      if (record !== null && record.fencingToken > this.lastToken) this.started(record, key === KEYS.run);
    }
  }

  private started(
    { fencingToken: token, fireTimeMs, request, attempt, isOffSchedule = false }: CronRunRecord,
    isClaimed: boolean,
  ): void {
    const { truth, as, note } = this.parts;
    const [holder] = truth.queue;
    const replica = holder?.createRevision === token ? truth.ownerOf(holder) : undefined;
    if (replica === undefined) return as('runExclusion')(`run ${token} was started without the lock`);
    const run: Run = {
      token,
      fireMs: fireTimeMs,
      grantedAtMs: this.grant.atMs,
      startedAtMs: truth.nowMs,
      replica,
      request: request?.comment ?? null,
      isClaimed,
      isOffSchedule,
      call: null,
      lockEndedAtMs: Infinity,
      outcome: 'running',
      outcomeSinceMs: truth.nowMs,
      formerOutcomes: [],
    };
    note(`job attempt ${attempt}`, textOf(run));
    checkStart(truth, run, attempt, as('allowedStarts'));
    this.periods.started(run);
    if (truth.chainOf(run).at(-1)?.outcome === 'failed') note('job retries');
    this.controls.started(run);
    this.checkpoints.started(run);
    truth.runs.push(run);
    this.lastToken = token;
  }

  private async inspect(): Promise<void> {
    const { truth, as, note } = this.parts;
    const before = this.shown?.status.problems ?? [];
    const shown = (this.shown = await readShown(truth));
    if (shown === null) {
      if (truth.runs.length + truth.announced.length > 0) as('trueProblems')('the job is not shown');
      return;
    }
    for (const { kind, message } of shown.status.problems)
      if (!before.some((each) => each.kind === kind)) note(`job shows ${kind}`, message);
    checkOutcomes(truth, shown, as('trueOutcomes'));
    if (truth.policy.runsAll) this.periods.check(shown);
    else checkPeriods(truth, shown, as('everyPeriod'));
    checkProblems(truth, shown, as('trueProblems'));
  }
}
