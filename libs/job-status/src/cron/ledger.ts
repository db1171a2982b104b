import type { Requester } from '@latchkey/contracts';
import type { KeyChange, KeyWrite } from '../control-store.js';
import { jsonIn } from '../key-reader.js';
import { fireTimesIn, latestPlausible } from './fire-times.js';
import type { FireTimes, JobEvent, JobRun, JobSummary, RunSlot } from './job-events.js';
import { objectsOf, type IsAlive, type JobView } from './job-view.js';
import { awaitingRetry, runOf } from './outcomes.js';
import { covers, onlyAt, owedAfter, runsAll } from './owed-times.js';
import { packRecent, withRecent } from './recent-runs.js';

export const MAX_HISTORY_EVENTS = 30;
const MAX_REFUNDS = 8;

/**
 * A job's history and summary, brought up to date with its other records. A crash, a miss and a run on an older replica
 * write no entry themselves. Every reader derives those in the same way, and the next writer stores them.
 */
export class Ledger {
  summary: JobSummary;
  readonly #added: JobEvent[] = [];
  #parsed: readonly JobEvent[] | undefined;

  constructor(
    readonly view: JobView,
    readonly isAlive: IsAlive,
  ) {
    this.summary = view.summary;
    const { run, extra, claimMs } = view;
    const slots: RunSlot[] =
      (run?.fencingToken ?? 0) < (extra?.fencingToken ?? 0) ? ['run', 'extra'] : ['extra', 'run'];
    for (const slot of slots) {
      const record = view[slot];
      if (record === null || this.summary.entered[slot] === record.fencingToken) continue;
      if (slot === 'run' && record.catchUp === undefined) this.#unrecorded(record.fireTimeMs, record.fireTimeMs - 1);
      const found = runOf(record, isAlive(record));
      if (found.outcome !== 'running') this.addRun(found, slot);
    }
    if (claimMs > (run?.fireTimeMs ?? -Infinity)) this.#unrecorded(claimMs, claimMs);
  }

  /** Oldest first. */
  get history(): readonly JobEvent[] {
    return this.#events.slice(-MAX_HISTORY_EVENTS);
  }

  get running(): readonly JobRun[] {
    return [this.view.run, this.view.extra].flatMap((run) =>
      run?.outcome === 'running' && this.isAlive(run) ? run : [],
    );
  }

  get owed(): JobSummary['owed'] {
    return this.summary.owed && owedAfter(this.view, this.summary.owed, this.#events);
  }

  /** Whether nothing has happened but successes that can wait in the summary. */
  get isRoutine(): boolean {
    const { unresolved, missed } = this.view.summary;
    return unresolved.length === 0 && missed === null && this.#recent !== undefined;
  }

  get #recent(): JobSummary['recent'] {
    const { replicas } = this.view;
    const isWanted = replicas.length > 0 && replicas.every(({ compactHistory }) => compactHistory);
    return isWanted && this.#stored.length >= MAX_HISTORY_EVENTS ? packRecent(this.#stored, this.#events) : undefined;
  }

  get #stored(): readonly JobEvent[] {
    const { records, keys } = this.view;
    return (this.#parsed ??= objectsOf(jsonIn<{ events: JobEvent[] }>(records.get(keys.history))?.events));
  }

  get #events(): readonly JobEvent[] {
    const events = withRecent(this.#stored, this.view.summary.recent);
    for (const event of this.#added) {
      const token = event.kind === 'run' && event.fencingToken;
      const index = events.findIndex((each) => each.kind === 'run' && each.fencingToken === token);
      events[index < 0 ? events.length : index] = event;
    }
    return events;
  }

  /** Commit them through `change`. */
  get writes(): readonly KeyWrite[] {
    const { keys, summary } = this.view;
    const hasNews = this.#added.length > 0;
    const recent = hasNews ? this.#recent : summary.recent;
    const isSame = this.summary === summary && recent === summary.recent && !summary.owed;
    return [
      ...(isSame ? [] : [{ key: keys.summary, value: JSON.stringify({ ...this.summary, owed: this.owed, recent }) }]),
      ...(hasNews && !recent ? [{ key: keys.history, value: JSON.stringify({ events: this.history }) }] : []),
    ];
  }

  /** A transaction that holds while the summary, the history and the `unchanged` keys are as the view has them. */
  change(unchanged: readonly string[], writes: readonly KeyWrite[]): KeyChange {
    const { keys, records } = this.view;
    const read = [...unchanged, keys.summary, keys.history];
    return { ifRevisions: Object.fromEntries(read.map((key) => [key, records.get(key)?.modRevision ?? 0])), writes };
  }

  /** The last fire time that has a run or an entry. */
  accountedMs(nowMs: number): number {
    const { claimMs, run } = this.view;
    const lastMs = Math.max(claimMs, latestPlausible([run?.fireTimeMs, this.summary.throughMs], nowMs));
    // After a reset, only the times of a wrong clock are left, whose run has entered all misses before it.
    return lastMs === -Infinity && run !== null ? nowMs : lastMs;
  }

  add(event: JobEvent): void {
    this.#added.push(event);
  }

  /** Enters the fire times up to `untilMs` that no replica has started. */
  addUnstarted(untilMs: number, nowMs: number = untilMs): void {
    const times = fireTimesIn(this.view, { afterMs: this.accountedMs(nowMs), untilMs });
    if (times === null) return;
    const isPaused = this.view.pause !== null;
    this.add({ kind: isPaused ? 'skipped' : 'missed', ...times });
    this.#set({ throughMs: times.lastFireTimeMs });
    const { missed, lastSuccess } = this.summary;
    if (!isPaused && times.lastFireTimeMs > latestPlausible([lastSuccess?.fireTimeMs], nowMs))
      this.#set({ missed: { ...times, fireTimeMs: missed?.fireTimeMs ?? times.fireTimeMs } });
  }

  /** From now on no fire time makes up for another, nor for what has gone wrong since the last success. */
  beginOwing(): void {
    const { owed, lastSuccess, unresolved } = this.summary;
    if (typeof owed?.sinceMs === 'number') return;
    const sinceMs = Math.max(0, Math.min(this.view.claimMs, lastSuccess?.fireTimeMs ?? 0));
    const open = unresolved.flatMap(({ outcome, fireTimeMs, runsAll }) =>
      outcome === 'running' || outcome === 'succeeded' || runsAll || fireTimeMs <= sinceMs
        ? []
        : { ...onlyAt(fireTimeMs), outcome },
    );
    this.#set({ owed: { sinceMs, times: [...objectsOf(owed?.times), ...open] } });
  }

  dismiss(times: FireTimes, dismissed: Requester): void {
    this.add({ kind: 'skipped', ...times, dismissed });
    const { unresolved, missed } = this.summary;
    this.#set({ unresolved: unresolved.filter(({ fireTimeMs }) => !covers(times, fireTimeMs)) });
    if (missed !== null && covers(times, missed.lastFireTimeMs)) this.#set({ missed: null });
  }

  addStart(run: JobRun, slot: RunSlot): void {
    const { fireTimeMs, startedAtMs: nowMs } = run;
    const { owed } = this;
    // What is owed outlasts the option, so that a rollback hides nothing.
    if (run.runsAll) this.beginOwing();
    else if (owed && !runsAll(this.view)) this.#set({ owed: { ...owed, sinceMs: null } });
    if (slot === 'run' && fireTimeMs > this.view.claimMs) {
      const overtaken = awaitingRetry(this.view);
      if (overtaken) this.#wentWrong(withoutLabels(overtaken));
      this.addUnstarted(fireTimeMs - 1, nowMs);
      this.#set({ throughMs: Math.max(fireTimeMs, latestPlausible([this.summary.throughMs], nowMs)) });
    }
    // An interrupted run that goes on needs no person.
    this.#retract((each) => each.outcome === 'interrupted' && each.fireTimeMs === fireTimeMs);
    this.#set({ refunds: this.summary.refunds.filter((each) => each !== fireTimeMs) });
  }

  /** Enters how a run has ended, in place of any crash that was presumed. @param slot null if a later run has taken its key */
  addRun(ended: JobRun, slot: RunSlot | null): void {
    const run = withoutLabels(ended);
    const { entered, failureCount, refunds } = this.summary;
    const isEntered = slot === null || entered[slot] === run.fencingToken;
    const earlier = isEntered ? this.runs.find((each) => each.fencingToken === run.fencingToken) : undefined;
    this.add({ kind: 'run', ...run });
    if (slot !== null) this.#set({ entered: { ...entered, [slot]: run.fencingToken } });
    this.#retract(({ fencingToken }) => fencingToken === run.fencingToken);
    // Each request has attempts of its own.
    const isCharged = [this.view.run, this.view.extra].some(
      (each) => each?.fireTimeMs === run.fireTimeMs && each.request?.id === run.request?.id,
    );
    if (earlier?.outcome === 'crashed' && run.outcome === 'interrupted' && slot === null && isCharged)
      this.#set({ refunds: [...refunds, run.fireTimeMs].slice(-MAX_REFUNDS) });
    if (earlier === undefined || !isMadeUpFor(run, this.runs))
      this.#set({ failureCount: Math.max(0, failureCount + Number(isFailure(run)) - Number(isFailure(earlier))) });
    if (run.outcome === 'succeeded' && run.isOffSchedule) this.#succeededAlone(run);
    else if (run.outcome === 'succeeded') this.#succeeded(run, slot === 'run');
    else if (slot === 'run' && run.retry?.atMs !== undefined) return;
    else if (!isEntered || this.#isOpen(run, this.runs)) this.#wentWrong(run);
  }

  /** The runs in the history, oldest first. */
  get runs(): readonly JobRun[] {
    return this.history.filter((event) => event.kind === 'run').map(({ kind: _kind, ...run }) => run);
  }

  /** Whether a bad outcome in the history still needs a person. */
  #isOpen(run: JobRun, runs: readonly JobRun[]): boolean {
    const isRepeated = [...runs, this.view.run, this.view.extra].some(
      (each) => each?.fireTimeMs === run.fireTimeMs && each.fencingToken > run.fencingToken,
    );
    const isUnfinished = run.outcome === 'interrupted' || run.retry?.atMs !== undefined;
    return !(isRepeated && isUnfinished) && !isMadeUpFor(run, runs);
  }

  /** Takes back a problem. The summary has one run for each outcome, so the history must give those that it stood for. */
  #retract(isOver: (run: JobRun) => boolean): void {
    const gone = this.summary.unresolved.find(isOver);
    if (gone === undefined) return;
    const runs = this.runs;
    this.#set({ unresolved: this.summary.unresolved.filter((each) => each !== gone) });
    for (const run of runs)
      if (run.outcome === gone.outcome && !isOver(run) && this.#isOpen(run, runs)) this.#wentWrong(run);
  }

  /** A success makes up for its own fire time and the earlier ones. The run of an old date says nothing about last night. */
  #succeeded({ fireTimeMs, endedAtMs }: JobRun, isClaimed: boolean): void {
    const { missed, lastSuccess, failureCount } = this.summary;
    // After the reset of a job that a wrong clock had blocked, its latest fire time is not its greatest.
    const isLater = (ms?: number): boolean =>
      latestPlausible([ms], isClaimed ? (endedAtMs ?? Infinity) : Infinity) > fireTimeMs;
    const unresolved = this.summary.unresolved.filter((each) => isLater(each.fireTimeMs));
    const isMissLater = latestPlausible([missed?.lastFireTimeMs], endedAtMs ?? Infinity) > fireTimeMs;
    this.#set({
      unresolved,
      failureCount: unresolved.length === 0 ? 0 : failureCount,
      missed: isMissLater ? missed : null,
      lastSuccess: isLater(lastSuccess?.fireTimeMs) ? lastSuccess : { fireTimeMs, endedAtMs: endedAtMs ?? fireTimeMs },
    });
  }

  #succeededAlone({ fireTimeMs }: JobRun): void {
    for (const { outcome } of this.summary.unresolved)
      this.#retract((each) => each.fireTimeMs === fireTimeMs && each.outcome === outcome);
    if (this.summary.unresolved.length === 0) this.#set({ failureCount: 0 });
  }

  #wentWrong(run: JobRun): void {
    const { unresolved } = this.summary;
    if (!unresolved.some((each) => each.outcome === run.outcome && each.fireTimeMs > run.fireTimeMs))
      this.#set({ unresolved: [...unresolved.filter(({ outcome }) => outcome !== run.outcome), run] });
  }

  /** A replica that keeps no history has claimed `claimMs`. Any of the fire times up to `untilMs` may have succeeded. */
  #unrecorded(claimMs: number, untilMs: number): void {
    const { throughMs } = this.summary;
    if (throughMs !== null && claimMs <= throughMs) return;
    const own = untilMs === claimMs ? onlyAt(claimMs) : null;
    const times = (throughMs === null ? null : fireTimesIn(this.view, { afterMs: throughMs, untilMs })) ?? own;
    this.#set({ throughMs: claimMs });
    if (times === null) return;
    this.add({ kind: 'unrecorded', ...times });
    this.#set({ unresolved: [], failureCount: 0, missed: null });
  }

  #set(fields: Partial<JobSummary>): void {
    this.summary = { ...this.summary, ...fields };
  }
}

/** Labels can take 3 KiB. */
const withoutLabels = (run: JobRun): JobRun => ({
  ...run,
  instance: run.instance ? { ...run.instance, labels: {} } : null,
});

const isMadeUpFor = ({ fencingToken, fireTimeMs }: JobRun, runs: readonly JobRun[]): boolean =>
  runs.some(
    (each) =>
      each.outcome === 'succeeded' &&
      each.fencingToken > fencingToken &&
      (each.isOffSchedule ? each.fireTimeMs === fireTimeMs : each.fireTimeMs >= fireTimeMs),
  );

const isFailure = (run: JobRun | undefined): boolean =>
  run?.outcome === 'failed' || run?.outcome === 'timedOut' || run?.outcome === 'crashed';
