import { PROBLEM_AFTER_MS, type CronReplicaRecord } from '@latchkey/contracts';
import { instanceText } from '@latchkey/text';
import { ENDINGS, MAX_ATTEMPTS } from './outcomes.js';
import { MAX_AHEAD_MS } from './fire-times.js';
import { isInterval } from './intervals.js';
import type { JobRun, OwedTimes } from './job-events.js';
import { openOf, type JobFacts } from './job-facts.js';
import type { JobView } from './job-view.js';
import type { Ledger } from './ledger.js';
import { timeText } from './schedules.js';

/** How long replicas may have different expressions, as they do during a deploy. */
export const DEPLOY_MS: number = 15 * 60_000;
/** A run without `timeoutMs` probably hangs if it takes this many times as long as each success in the history. */
const UNUSUAL_FACTOR = 10;
/** The least that it gets after no, one and two successes. A longer history leaves a minute. */
const GRACES_MS = [3_600_000, 600_000, 600_000];
const MAX_NAMED_REPLICAS = 3;
const MAX_NAMED_TIMES = 10;

/** The most pressing first. A run that has timed out counts as `failed`. */
export const JOB_PROBLEM_KINDS = [
  'stalled',
  'stuck',
  'overdue',
  'blocked',
  'missed',
  'failed',
  'crashed',
  'interrupted',
  'unscheduled',
  'inconsistent',
] as const;

/** Something that needs a person. The message names the job. */
export type JobProblem = { readonly kind: (typeof JOB_PROBLEM_KINDS)[number]; readonly message: string };

/** The one list from which the CLI, the SDK, the dashboard and the metrics tell what is wrong with a job. */
export function problemsOf(job: JobFacts, ledger: Ledger, nowMs: number): readonly JobProblem[] {
  const { view } = ledger;
  const summary = openOf(job, ledger);
  const { name, lastRun, stalledSinceMs, stuckSinceMs, overdueSinceMs, missedSinceMs } = job;
  const fireTime = timeText(lastRun?.fireTimeMs ?? 0);
  const problems = summary.unresolved.map((run) => problemOfRun(job, run));
  problems.push(...problemsOfOwed(job));
  const add = (kind: JobProblem['kind'], text: string): void =>
    void problems.push({ kind, message: `${name} ${text}` });
  if (stalledSinceMs !== null)
    add('stalled', `runs on an instance that has been blocked since ${timeText(stalledSinceMs)}`);
  if (stuckSinceMs !== null)
    add('stuck', `is stuck: its run for ${fireTime} timed out at ${timeText(stuckSinceMs)}, but has not returned`);
  else if (lastRun?.outcome === 'running' && lastRun.timedOutAtMs !== undefined)
    add('failed', `has timed out, and is stopping its run for ${fireTime}`);
  const waiting = view.replicas.filter(({ stuckFireTimeMs }) => stuckFireTimeMs !== undefined);
  if (waiting.length > 0 && stuckSinceMs === null)
    add(
      'stuck',
      `is stuck on ${namesOf(waiting)}, where a run lost its lock but has not returned; restart that instance`,
    );
  if (overdueSinceMs !== null)
    add('overdue', `is still running for ${fireTime}, past its fire time ${timeText(overdueSinceMs)}`);
  else if (seemsHung(job, ledger, nowMs))
    add(
      'overdue',
      `is still running for ${fireTime}, unusually long and without a new checkpoint; if that is normal, set timeoutMs`,
    );
  if (view.claimMs > nowMs + MAX_AHEAD_MS)
    add('blocked', `skips all fire times until its run for ${timeText(view.claimMs)}; check the replicas' clocks`);
  // With `catchUp`, the latest fire time stands for those before it, so a person has nothing to do while it runs.
  const isCatchingUp = lastRun?.outcome === 'running' && lastRun.catchUp && lastRun.fireTimeMs === view.claimMs;
  if (missedSinceMs !== null && (overdueSinceMs === null || missedSinceMs < overdueSinceMs))
    add('missed', `has missed its fire times since ${timeText(missedSinceMs)}`);
  else if (summary.missed !== null && !isCatchingUp)
    add('missed', `has not succeeded since it missed ${timeText(summary.missed.lastFireTimeMs)}`);
  const isIdle = lastRun?.outcome !== 'unrecorded' && lastRun?.outcome !== 'running';
  if (job.replicaCount === 0 && isIdle && job.paused === null) add('unscheduled', 'is scheduled by no replica');
  if (disagree(view, nowMs)) add('inconsistent', `has replicas that disagree on its schedule: ${schedulesText(view)}`);
  const ignoring = job.paused === null ? null : whoIgnoresControls(view);
  if (ignoring !== null) add('inconsistent', `is paused, but still runs on ${ignoring}`);
  return problems.sort((one, other) => JOB_PROBLEM_KINDS.indexOf(one.kind) - JOB_PROBLEM_KINDS.indexOf(other.kind));
}

/** The next fire time of a daily job would tell too late. */
function seemsHung({ lastRun: run }: JobFacts, ledger: Ledger, nowMs: number): boolean {
  if (run?.outcome !== 'running' || run.timeoutMs !== undefined) return false;
  const { records, keys } = ledger.view;
  const quietMs =
    nowMs - Math.max(run.startedAtMs ?? nowMs, records.get(keys.checkpoints + run.fireTimeMs)?.updatedAtMs ?? 0);
  if (quietMs < PROBLEM_AFTER_MS) return false;
  const usualMs = ledger.runs.flatMap(({ outcome, startedAtMs, endedAtMs }) =>
    outcome === 'succeeded' ? Number(endedAtMs) - startedAtMs : [],
  );
  return quietMs >= Math.max(GRACES_MS[usualMs.length] ?? 0, UNUSUAL_FACTOR * Math.max(0, ...usualMs));
}

/** The latest of each kind by name, and the others in one line. */
function problemsOfOwed({ name, unresolved = [] }: JobFacts): readonly JobProblem[] {
  const all = unresolved.map((each) => problemOfOwed(name, each));
  return JOB_PROBLEM_KINDS.flatMap((kind) => {
    const own = all.filter((each) => each.kind === kind);
    const rest = own.length - MAX_NAMED_TIMES;
    const message = `${name}: ${rest} more ${kind} before these; "latchkey jobs --json" lists them as unresolved`;
    return rest > 0 ? [...own.slice(rest), { kind, message }] : own;
  });
}

function problemOfOwed(name: string, { outcome, fireTimeMs, lastFireTimeMs, error }: OwedTimes): JobProblem {
  const time = timeText(fireTimeMs);
  const times = lastFireTimeMs > fireTimeMs ? `its fire times from ${time} to ${timeText(lastFireTimeMs)}` : time;
  if (outcome === 'missed') return { kind: outcome, message: `${name} has missed ${times}` };
  if (outcome === 'several') return { kind: 'failed', message: `${name}: some of ${times} have not succeeded` };
  const message = `${name}: its run for ${time} ${ENDINGS[outcome]}${error ? `: ${error}` : ''}`;
  return { kind: outcome === 'timedOut' ? 'failed' : outcome, message };
}

function problemOfRun({ name, lastRun }: JobFacts, run: JobRun): JobProblem {
  const { outcome, error } = run;
  const kind = outcome === 'crashed' || outcome === 'interrupted' ? outcome : 'failed';
  const text = `${name}: its run for ${timeText(run.fireTimeMs)} ${ENDINGS[outcome === 'timedOut' ? outcome : kind]}`;
  if (kind === 'crashed' && run.catchUp && run.attempt >= MAX_ATTEMPTS)
    return { kind, message: `${text} in its last attempt` };
  if (!error || kind === 'crashed' || outcome === 'timedOut') return { kind, message: text };
  // Beside a success, the error alone would not say which fire time is meant.
  return { kind, message: `${kind === 'failed' && lastRun?.outcome !== 'succeeded' ? name : text}: ${error}` };
}

/** The replicas that obey neither a pause nor a request, or null if none is known. */
export function whoIgnoresControls({ replicas, claimMs, run, keys }: JobView): string | null {
  // Such replicas do not announce themselves, so only the last run tells of them.
  if (replicas.length > 0 || claimMs <= (run?.fireTimeMs ?? -Infinity)) return null;
  return `any replica whose role lacks the key ${keys.records}`;
}

/** Different time zones count at once, because each of them runs the same night again. */
function disagree({ replicas, known }: JobView, nowMs: number): boolean {
  const countOf = (field: 'expression' | 'timeZone'): number =>
    new Set(replicas.map(({ schedules }) => [...new Set(schedules.map((each) => each[field]))].sort().join('\n'))).size;
  const changedAtMs = Math.max(...known.map(({ sinceMs, returnedMs }) => returnedMs ?? sinceMs));
  const usesZones = replicas.some(({ schedules }) => schedules.some(({ expression }) => !isInterval(expression)));
  return (usesZones && countOf('timeZone') > 1) || (countOf('expression') > 1 && changedAtMs + DEPLOY_MS < nowMs);
}

function schedulesText({ replicas }: JobView): string {
  const textOf = ({ schedules }: CronReplicaRecord): string =>
    schedules.map(({ expression, timeZone }) => `${expression} ${timeZone || "in the machine's zone"}`).join(' and ');
  const texts = [...new Set(replicas.map(textOf))].sort();
  return texts.map((text) => `${text} on ${namesOf(replicas.filter((each) => textOf(each) === text))}`).join('; ');
}

function namesOf(replicas: readonly CronReplicaRecord[]): string {
  const names = replicas
    .slice(0, MAX_NAMED_REPLICAS)
    .map(({ instance }) => (instance ? instanceText(instance) : 'an unnamed replica'));
  return names.join(', ') + (replicas.length > names.length ? ` and ${replicas.length - names.length} more` : '');
}
