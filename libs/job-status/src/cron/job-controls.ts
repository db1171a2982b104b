// Pause, resume, dismissal, history and removal. The SDK, the CLI and the dashboard all call these.
import { ControlError, requesterOf, type ControlOptions, type ControlStore } from '../control-store.js';
import type { KeyWrite } from '../control-store.js';
import { despiteCompaction } from '../key-reader.js';
import { isFinished, runOf } from './outcomes.js';
import { latestFireMs, MISSED_AFTER_MS } from './fire-times.js';
import type { JobEvent } from './job-events.js';
import { factsOf, isWorkingOff } from './job-facts.js';
import { whoIgnoresControls } from './job-problems.js';
import { isJob, readJobView, readLiveness } from './job-view.js';
import { Ledger } from './ledger.js';
import { backlogOf, covers, onlyAt, runsAll, spanOf } from './owed-times.js';
import { timeText } from './schedules.js';

const MAX_TRIES = 10;

export type JobControlResult = {
  /** False if the job was in that state already. */
  readonly changed: boolean;
  /** False if the pause is stored, but the job still runs on replicas whose role cannot read it. */
  readonly isObeyed: boolean;
  /** What the caller may not expect, such as a run that goes on. */
  readonly warnings: readonly string[];
};

export function readJob({ read }: ControlStore, name: string): Promise<Ledger> {
  return despiteCompaction(async () => {
    const view = await readJobView(read, name);
    return new Ledger(view, await readLiveness(read, view));
  });
}

const noSuchJob = (name: string): ControlError => new ControlError('NOT_FOUND', `there is no job ${name}`);

/** Commits what `plan` makes of the job's records, and plans again if they have changed meanwhile. */
export async function changeJob(
  store: ControlStore,
  name: string,
  plan: (ledger: Ledger) => readonly KeyWrite[],
): Promise<Pick<Ledger, 'view' | 'running'> & { readonly revision: number }> {
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    const ledger = await readJob(store, name);
    const { view, running } = ledger;
    if (!isJob(view)) throw noSuchJob(name);
    const { claim, run, extra, pause, request, replicas } = view.keys;
    const change = ledger.change([claim, run, extra, pause, request], plan(ledger));
    const revision = await store.commit({ ...change, ifNoneNewer: { prefix: replicas, revision: view.revision } });
    if (revision !== null) return { view, running, revision };
  }
  throw new ControlError('CONFLICT', `the records of ${name} kept changing, so nothing was done; try again`);
}

/** Pausing a paused job replaces the author and the comment. */
export async function pauseJob(store: ControlStore, name: string, options: ControlOptions): Promise<JobControlResult> {
  const by = requesterOf(store, options);
  const { view, running } = await changeJob(store, name, (ledger) => {
    ledger.addUnstarted(by.atMs - MISSED_AFTER_MS);
    ledger.add({ kind: 'paused', ...by });
    return [{ key: ledger.view.keys.pause, value: JSON.stringify(by) }, ...ledger.writes];
  });
  const ignoring = whoIgnoresControls(view);
  const warnings = running.map(({ fireTimeMs }) => `the run of ${name} for ${timeText(fireTimeMs)} goes on`);
  if (ignoring !== null) warnings.push(`${name} still runs on ${ignoring}`);
  else if (view.replicas.length === 0) warnings.push(`no replica schedules ${name}; the pause applies when one starts`);
  return { changed: view.pause === null, isObeyed: ignoring === null, warnings };
}

export async function resumeJob(store: ControlStore, name: string, options: ControlOptions): Promise<JobControlResult> {
  const by = requesterOf(store, options);
  const { view, running } = await changeJob(store, name, (ledger) => {
    // Sent also if there is no pause, so that a caller without the grant is always refused.
    const removal = { key: ledger.view.keys.pause, value: null };
    if (ledger.view.pause === null) return [removal];
    ledger.addUnstarted(by.atMs);
    ledger.add({ kind: 'resumed', ...by });
    return [removal, ...ledger.writes];
  });
  const { pause, replicas, claimMs, run } = view;
  const latestMs = latestFireMs(view, by.atMs);
  const isBehind = latestMs > claimMs || (run !== null && !isFinished(run) && running.length === 0);
  const warnings = replicas.length === 0 ? [`no replica schedules ${name}, so it does not run yet`] : [];
  const backlog = pause !== null && runsAll(view) ? backlogOf(view, by.atMs) : [];
  if (backlog.length > 1)
    warnings.push(
      `${name} has catchUp 'all', so it now runs ${backlog.length} fire times, from ${timeText(Number(backlog[0]))}`,
    );
  else if (pause !== null && isBehind && replicas.some(({ catchUp }) => catchUp))
    warnings.push(`${name} has catchUp, so it may now run for ${timeText(latestMs)}`);
  return { changed: pause !== null, isObeyed: true, warnings };
}

export function readFireTime(fireTime: Date | undefined, nowMs: number): number | null {
  if (fireTime === undefined) return null;
  const ms = typeof fireTime?.getTime === 'function' ? fireTime.getTime() : Number.NaN;
  if (!(ms >= 0)) throw new ControlError('INVALID_ARGUMENT', 'the fire time must be a valid Date from 1970 on');
  if (ms > nowMs) throw new ControlError('INVALID_ARGUMENT', `the fire time ${timeText(ms)} is in the future`);
  return ms;
}

export type DismissOptions = ControlOptions & {
  /** Default: all that are unresolved. */
  readonly fireTime?: Date | undefined;
};

/** Takes fire times of a job with `catchUp: 'all'` off its problems, without running them. */
export async function dismissJob(store: ControlStore, name: string, options: DismissOptions): Promise<void> {
  const by = requesterOf(store, options);
  const wantedMs = readFireTime(options.fireTime, Infinity);
  await changeJob(store, name, (ledger) => {
    const { unresolved } = factsOf(ledger, by.atMs);
    if (unresolved === undefined)
      throw new ControlError(
        'CONFLICT',
        `${name} has nothing to dismiss: without catchUp 'all', its next success resolves a failure or miss`,
      );
    if (!unresolved.some((each) => wantedMs === null || covers(each, wantedMs)))
      throw new ControlError(
        'CONFLICT',
        `${name} has no failed or missed fire time ${wantedMs === null ? '' : `${timeText(wantedMs)} `}to dismiss`,
      );
    // One span over a requested time that is ahead of the schedule would also cover a retry or the backlog.
    const past = unresolved.filter(({ lastFireTimeMs }) => lastFireTimeMs <= ledger.view.claimMs);
    const groups = [past, ...unresolved.slice(past.length).map((each) => [each])].filter(({ length }) => length > 0);
    for (const times of wantedMs === null ? groups.map(spanOf) : [onlyAt(wantedMs)]) ledger.dismiss(times, by);
    return ledger.writes;
  });
}

/** Deletes a job's keys, and leaves one entry in its history that says who asked. */
export async function removeJob(store: ControlStore, name: string, options: ControlOptions): Promise<void> {
  const events: readonly JobEvent[] = [{ kind: 'removed', ...requesterOf(store, options) }];
  await changeJob(store, name, ({ view: { keys, records, replicas }, running }) => {
    if (replicas.length > 0) {
      const count = replicas.length === 1 ? '1 replica' : `${replicas.length} replicas`;
      throw new ControlError('CONFLICT', `${name} is still scheduled by ${count}; take it out of the service first`);
    }
    if (running.length > 0) throw new ControlError('CONFLICT', `${name} is still running; wait for its run to end`);
    const others = [...records.keys()].filter((key) => key !== keys.history);
    return [...others.map((key) => ({ key, value: null })), { key: keys.history, value: JSON.stringify({ events }) }];
  });
}

/** Newest first. */
export async function readJobHistory(store: ControlStore, name: string): Promise<readonly JobEvent[]> {
  const ledger = await readJob(store, name);
  const { view, running } = ledger;
  for (const run of running) ledger.add({ kind: 'run', ...run });
  const last = running[0] ?? (view.run && runOf(view.run, false));
  if (!isWorkingOff(ledger, last, store.nowMs())) ledger.addUnstarted(store.nowMs() - MISSED_AFTER_MS);
  const { history } = ledger;
  if (!isJob(view) && history.length === 0) throw noSuchJob(name);
  return history.toReversed();
}
