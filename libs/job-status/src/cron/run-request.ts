import type { CronRequestRecord } from '@latchkey/contracts';
import { ControlError, requesterOf, type ControlOptions, type ControlStore } from '../control-store.js';
import { codeOf } from '../key-reader.js';
import { needsRerun } from '../repairs.js';
import { statusOf } from './cron-status.js';
import { isFinished, nextAttempt, whyGivenUp } from './outcomes.js';
import { latestFireMs, latestPlausible } from './fire-times.js';
import { changeJob, readFireTime, readJob } from './job-controls.js';
import type { JobRun } from './job-events.js';
import { factsOf, openOf } from './job-facts.js';
import { whoIgnoresControls } from './job-problems.js';
import type { JobView } from './job-view.js';
import { Ledger } from './ledger.js';
import { backlogOf, runsAll } from './owed-times.js';
import { timeText } from './schedules.js';

const FIRST_POLL_MS = 25;
const MAX_POLL_MS = 500;
/** How long a request waits for a replica while nothing runs. It covers a dead replica's session and a restart. */
export const PICK_UP_MS = 30_000;
const MAX_OUTAGE_MS = 60_000;

export type RunJobOptions = ControlOptions & {
  /** The `fireTime` that the function gets. Default: the latest that needs attention, or else the job's latest. Without either, now. */
  readonly fireTime?: Date | undefined;
  /** Rejects with `CONFLICT` unless the fire time is the latest that needs another run, as one that has succeeded does not. */
  readonly ifNeeded?: boolean | undefined;
  /** Ends the wait, and withdraws the request if its run has not started. It does not stop a run. */
  readonly signal?: AbortSignal | undefined;
  /** Called when the request has to wait for another run, and each time that its own run is seen to start. A promise that it returns is awaited. */
  readonly onProgress?:
    | ((progress: { readonly stage: 'waiting' | 'running'; readonly run: JobRun }) => unknown)
    | undefined;
};

/**
 * The fire time of a request that names none: the latest that needs attention, or else the latest. One that is not on the
 * schedule comes last. Null stands for the moment at which the run starts.
 */
export function defaultFireMs(view: JobView, nowMs: number): number | null {
  const ledger = new Ledger(view, () => false);
  ledger.addUnstarted(nowMs);
  const job = factsOf(ledger, nowMs);
  const { unresolved, missed } = openOf(job, ledger);
  // The summary has one run for each outcome, which can hide that of the claim.
  const claimed = view.run?.fireTimeMs === view.claimMs && view.run.outcome !== 'succeeded' ? [view.run] : [];
  const open = unresolved.some(({ fireTimeMs }) => fireTimeMs > view.claimMs)
    ? [...unresolved, ...claimed]
    : unresolved;
  const choices = [
    (job.unresolved ?? []).map(({ outcome, lastFireTimeMs }) => (outcome === 'several' ? null : lastFireTimeMs)),
    [job.retrying?.fireTimeMs],
    runsAll(view) ? backlogOf(view, nowMs).slice(0, 1) : [],
    [missed?.lastFireTimeMs, ...open.map(({ fireTimeMs, isOffSchedule }) => (isOffSchedule ? null : fireTimeMs))],
    open.map(({ fireTimeMs }) => fireTimeMs),
    [latestFireMs(view, nowMs)],
  ];
  return choices.map((times) => latestPlausible(times, nowMs)).find(Number.isFinite) ?? null;
}

/** The latest fire time that needs another run, or null. */
export const rerunFireMs = (ledger: Ledger, nowMs: number): number | null =>
  needsRerun(statusOf(ledger, nowMs, null)) ? defaultFireMs(ledger.view, nowMs) : null;

/**
 * Asks the replicas for one run, and resolves to that run when it has ended, whatever its outcome. A run that is stuck
 * counts as `timedOut`, and has no `endedAtMs`.
 * @param isLeaving whether the caller takes an interrupted run as its answer, because it cannot wait for the resumption
 * @throws ControlError if no run was started, or with OUTCOME_UNKNOWN if it could not be followed
 */
export async function runJob(
  store: ControlStore,
  name: string,
  options: RunJobOptions,
  isLeaving?: () => boolean,
): Promise<JobRun> {
  const by = requesterOf(store, options);
  const request: CronRequestRecord = { ...by, fireTimeMs: readFireTime(options.fireTime, by.atMs) };
  options.signal?.throwIfAborted();
  const { view, revision: id } = await changeJob(store, name, (ledger) => {
    const refusal =
      whyNoReplicaCan(ledger, by.atMs) ??
      whyNeedless(ledger, request) ??
      (options.ifNeeded ? whySettled(ledger, request) : null);
    if (refusal !== null) throw new ControlError('CONFLICT', `${name} was not run: ${refusal}`);
    return [{ key: ledger.view.keys.request, value: JSON.stringify(request), isLeased: true }];
  });
  const key = view.keys.request;
  const withdraw = async (): Promise<boolean> =>
    (await store.commit({ ifRevisions: { [key]: id }, writes: [{ key, value: null }] })) !== null;
  try {
    return await follow(store, { name, id, withdraw, isLeaving }, options);
  } catch (error) {
    // In an outage, the request ends with its lease.
    if (!(error instanceof ControlError)) await withdraw().catch(() => undefined);
    throw error;
  }
}

const isStuck = (ledger: Ledger, nowMs: number): boolean => factsOf(ledger, nowMs).stuckSinceMs !== null;

function whySettled(ledger: Ledger, { fireTimeMs, atMs }: CronRequestRecord): string | null {
  const neededMs = rerunFireMs(ledger, atMs);
  return neededMs !== null && neededMs === (fireTimeMs ?? neededMs) ? null : 'that fire time needs no other run now';
}

function whyNeedless({ view, runs, running }: Ledger, { fireTimeMs, atMs }: CronRequestRecord): string | null {
  const earlier = view.request ?? running.find(({ request }) => request)?.request;
  if (earlier) return `${earlier.author} asked for a run at ${timeText(earlier.atMs)}, which has not ended`;
  const wantedMs = fireTimeMs ?? defaultFireMs(view, atMs);
  const [oldestMs = 0, ...later] = runsAll(view) ? backlogOf(view, atMs) : [];
  if (wantedMs !== null && later.includes(wantedMs))
    return `${timeText(wantedMs)} waits for its turn, and would run twice; the oldest that waits is ${timeText(oldestMs)}`;
  const run = running.find((each) => each.fireTimeMs === wantedMs);
  if (run === undefined || !runs.some((each) => each.fireTimeMs === wantedMs)) return null;
  // The caller has probably seen the interruption, and would repeat the fire time just after it has succeeded.
  return `a replica is resuming ${timeText(run.fireTimeMs)} already; wait for its outcome`;
}

function whyNoReplicaCan(ledger: Ledger, nowMs: number): string | null {
  const { view } = ledger;
  if (isStuck(ledger, nowMs)) return `a stuck run holds its lock; restart that instance, or unlock ${view.keys.claim}`;
  if (view.replicas.length > 0) return null;
  const ignoring = whoIgnoresControls(view);
  return ignoring === null
    ? 'no replica schedules it'
    : `no replica can obey, because requests do not reach ${ignoring}`;
}

type Pending = {
  readonly name: string;
  readonly id: number;
  readonly withdraw: () => Promise<boolean>;
  readonly isLeaving: (() => boolean) | undefined;
};

async function follow(store: ControlStore, pending: Pending, { signal, onProgress }: RunJobOptions): Promise<JobRun> {
  const { name, id, withdraw } = pending;
  let reportedToken = 0;
  // Counted in polls, so that neither an outage nor a step of the clock uses up the wait.
  let idleMs = 0;
  for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(2 * pollMs, MAX_POLL_MS)) {
    await store.sleep(pollMs);
    const ledger = await readThroughOutage(store, name, signal);
    const { view, running } = ledger;
    const own = running.find(({ request }) => request?.id === id);
    const isWaiting = view.request?.id === id;
    const run = own ?? (isWaiting ? running[0] : undefined);
    if (run !== undefined && run.fencingToken !== reportedToken)
      await onProgress?.({ stage: run === own ? 'running' : 'waiting', run });
    reportedToken = run?.fencingToken ?? reportedToken;
    const isBlocked = isStuck(ledger, store.nowMs());
    idleMs = running.length > 0 ? 0 : idleMs + pollMs;
    const isHopeless = isBlocked || idleMs > PICK_UP_MS;
    if (own !== undefined && isBlocked) return { ...own, outcome: 'timedOut' };
    if (isWaiting && isHopeless && (await withdraw())) {
      const timeout = `no replica started it within ${PICK_UP_MS / 1_000} s; see their logs and the lock ${view.keys.claim}`;
      throw new ControlError('CONFLICT', `${name} was not run: ${whyNoReplicaCan(ledger, store.nowMs()) ?? timeout}`);
    }
    const ended = ledger.runs.findLast(({ request }) => request?.id === id);
    if (ended !== undefined && pending.isLeaving?.()) return ended;
    if (own !== undefined || isWaiting) continue;
    if (ended === undefined)
      throw new ControlError('OUTCOME_UNKNOWN', `the request is gone, and the history of ${name} has no run for it`);
    if (isHopeless || !willResume(view, id)) return ended;
  }
}

const willResume = (view: JobView, id: number): boolean =>
  [view.run, view.extra].some(
    (run) => run?.request?.id === id && run.catchUp && !isFinished(run) && whyGivenUp(nextAttempt(view, run)) === null,
  );

async function readThroughOutage(store: ControlStore, name: string, signal?: AbortSignal): Promise<Ledger> {
  for (const startMs = store.nowMs(); ; await store.sleep(MAX_POLL_MS)) {
    signal?.throwIfAborted();
    try {
      return await readJob(store, name);
    } catch (error) {
      if (!['UNAVAILABLE', 'OVERLOADED', 'COMPACTED'].includes(String(codeOf(error)))) throw error;
      if (store.nowMs() - startMs > MAX_OUTAGE_MS)
        throw new ControlError('OUTCOME_UNKNOWN', `${name} may run, but could not be followed: ${String(error)}`);
    }
  }
}
