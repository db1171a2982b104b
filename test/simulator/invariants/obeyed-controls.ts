import type { JobRun } from '@latchkey/job-status';
import { KEYS, PROMISED, textOf, type JobTruth, type Run } from '../jobs/job-truth.js';
import type { Changes } from '../jobs/stored-keys.js';
import type { Report } from './invariant.js';

type Request = {
  readonly comment: string;
  readonly fireMs: number | null;
  readonly atMs: number;
  readonly runs: Run[];
  isRefused: boolean;
};
type Control = { readonly name: 'pause' | 'resume' | 'remove'; readonly comment: string; hasHeld: boolean };

/** The codes that say that nothing was done. */
const REFUSALS: readonly (string | null)[] = ['CONFLICT', 'NOT_FOUND'];

/** A pause holds until an operator ends it, a request runs as it was asked for, and each caller is told the truth. */
export class ObeyedControls {
  private readonly requests: Request[] = [];
  /** In flight, or with an unknown outcome. */
  private readonly open = new Set<Control>();
  private controlCount = 0;

  constructor(
    private readonly report: Report,
    private readonly truth: JobTruth,
  ) {}

  requested(fireMs: number | null): Request {
    const comment = `request ${this.requests.length + 1}`;
    const request = { comment, fireMs, atMs: this.truth.nowMs, runs: [], isRefused: false };
    this.requests.push(request);
    return request;
  }

  started(run: Run): void {
    const { isPaused, schedules, claimedRun } = this.truth;
    const request = this.requests.find(({ comment }) => comment === run.request);
    if (request === undefined) return isPaused ? this.report(`${textOf(run)} starts during a pause`) : undefined;
    const wantedMs = request.fireMs ?? request.runs[0]?.fireMs;
    const times = schedules.fireTimes(run.fireMs - 1, run.fireMs);
    if (run.isOffSchedule ? times.some(({ standing }) => standing === 'sole') : claimedRun && run.fireMs % 1_000 !== 0)
      this.report(`${textOf(run)} is wrong about being on the schedule`);
    if (wantedMs === undefined ? !this.isDefault(run, request) : wantedMs !== run.fireMs)
      this.report(`${textOf(run)} has the wrong fire time for ${request.comment}`);
    if (request.isRefused) this.report(`${textOf(run)} starts, although ${request.comment} was refused`);
    request.runs.push(run);
  }

  /** The latest fire time, or one that has not succeeded if all later ones have, or were skipped. */
  private isDefault({ fireMs }: Run, { atMs }: Request): boolean {
    const { schedules, slackMs, pauses, runs, clusterWellSinceMs } = this.truth;
    // `keptPeriods` checks that it takes no fire time out of turn.
    if (this.truth.policy.runsAll) return true;
    const isOpen = runs.findLast((run) => run.fireMs === fireMs)?.outcome !== 'succeeded';
    const isSkipped = (ms: number): boolean =>
      pauses.some(
        ({ fromMs, untilMs }) =>
          (fromMs < clusterWellSinceMs || fromMs - PROMISED.missedMs - slackMs < ms) && ms < untilMs + slackMs,
      );
    const doneMs = Math.max(...this.truth.scheduledSuccesses.map((run) => run.fireMs));
    const later = schedules.fireTimes(fireMs, atMs - slackMs);
    return later.every(
      (time) => time.standing !== 'sole' || (isOpen && (time.fireMs <= doneMs || isSkipped(time.fireMs))),
    );
  }

  answered({ comment, runs }: Request, { fencingToken, outcome }: JobRun): void {
    const run = runs.find(({ token }) => token === fencingToken);
    if (run === undefined) return this.report(`${comment} is answered with run ${fencingToken}, which is not its own`);
    const { nowMs, slackMs } = this.truth;
    const isStuck =
      outcome === 'timedOut' && run.grantedAtMs + (run.replica.release.timeoutMs ?? Infinity) < nowMs + slackMs;
    if (outcome === 'running' || !(isStuck || run.formerOutcomes.includes(outcome) || run.outcome === outcome))
      this.report(`${comment} is answered with ${outcome}, but ${textOf(run)} is ${run.outcome}`);
  }

  refused(request: Request, code: string): void {
    request.isRefused = REFUSALS.includes(code);
    if (request.isRefused && request.runs.length > 0) this.report(`${request.comment} has run, but fails with ${code}`);
    const isRemoved = this.truth.schedules.definedAtMs > request.atMs;
    if (!request.isRefused && code !== 'CLIENT_CLOSED' && request.atMs > this.truth.clusterWellSinceMs && !isRemoved)
      this.report(`${request.comment} fails with ${code} on a healthy cluster`);
  }

  sent(name: Control['name']): Control {
    const hasHeld = name === 'resume' && !this.truth.isPaused;
    const control = { name, comment: `control ${(this.controlCount += 1)}.`, hasHeld };
    this.open.add(control);
    return control;
  }

  ended(control: Control, code: string | null): void {
    if (code === null && !control.hasHeld) this.report(`${control.name} was confirmed, but had no effect`);
    if (code === null || REFUSALS.includes(code)) this.open.delete(control);
  }

  committed(changes: Changes): void {
    const pause = changes.get(KEYS.pause);
    const isRemoved = changes.get(KEYS.job) === null;
    if (pause === undefined && !isRemoved) return;
    const name = isRemoved ? 'remove' : pause === null ? 'resume' : 'pause';
    const history = changes.get(KEYS.history)?.value ?? '';
    const causes = [...this.open].filter((each) => each.name === name && history.includes(each.comment));
    if (causes.length === 0) this.report(`the history names no operator for the ${name}`);
    for (const each of this.open) each.hasHeld ||= causes.includes(each) || (each.name === 'resume' && pause === null);
    if (isRemoved && this.truth.serving.some(({ isWell }) => isWell)) this.report('a scheduled job was removed');
  }
}
