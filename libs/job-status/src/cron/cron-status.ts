import { CronKeys, STALLED_LABEL, type InstanceInfo } from '@latchkey/contracts';
import { despiteCompaction, rangeAt, rangeOf, readAll, type KeyRecord, type RangeReader } from '../key-reader.js';
import { factsOf, type JobFacts } from './job-facts.js';
import { problemsOf, type JobProblem } from './job-problems.js';
import { isJob, jobOf, nullIfDenied, readLiveness, viewOf, type JobView } from './job-view.js';
import { Ledger } from './ledger.js';

export type JobStatus = JobFacts & {
  /** The most pressing of the facts. A job that is `running` or `paused` can still have problems from earlier runs. One that is `retrying` counts as `running`. */
  readonly state: JobProblem['kind'] | 'ok' | 'running' | 'paused' | 'unknown';
  /** What needs a person, the most pressing first. A failure or miss stays until that or a later fire time succeeds, unless it is in `unresolved`. */
  readonly problems: readonly JobProblem[];
  /** Whether there is a problem. */
  readonly needsAttention: boolean;
};

export type JobSource = {
  readonly read: RangeReader;
  readonly inspectLock: (
    name: string,
  ) => Promise<{ readonly holders: readonly { readonly instance?: InstanceInfo | null }[] }>;
};
type Options = { readonly nowMs: number; readonly only?: string | undefined };

/** The jobs whose claims or records begin with one of the prefixes. */
export const readJobs: typeof readJobsOnce = (source, prefixes, options) =>
  despiteCompaction(() => readJobsOnce(source, prefixes, options));

async function readJobsOnce(
  source: JobSource,
  prefixes: readonly string[],
  { nowMs, only }: Options,
): Promise<readonly JobStatus[]> {
  const byJob = new Map<string, KeyRecord[]>();
  // One revision for all, because a claim that is newer than its record would look unrecorded.
  let at: { readonly revision: number } | undefined;
  for (const prefix of prefixes) {
    const { records, revision } = await readAll(source.read, { ...rangeOf(prefix), ...at });
    at = { revision };
    for (const record of records) {
      const name = jobOf(record.key);
      if ((only ?? name) === name) byJob.set(name, [...(byJob.get(name) ?? []), record]);
    }
  }
  const jobs: JobStatus[] = [];
  for (const name of only === undefined ? [...byJob.keys()].sort() : [only]) {
    const { claim } = new CronKeys(name);
    // The grant of one job covers its claim, but not as a prefix.
    const own = prefixes.some((prefix) => claim.startsWith(prefix))
      ? null
      : await readAll(source.read, { ...rangeAt(claim), ...at }).catch(only === undefined ? nullIfDenied : undefined);
    const records = [...(own?.records.filter(({ key }) => key === claim) ?? []), ...(byJob.get(name) ?? [])];
    const view = viewOf(name, records, (at ?? own)?.revision ?? 0);
    if (isJob(view)) jobs.push(await readJobStatus(source, view, nowMs));
  }
  return jobs;
}

/** Finds out whether a run that has reported no end has crashed, hangs, or is simply running. */
export async function readJobStatus(source: JobSource, view: JobView, nowMs: number): Promise<JobStatus> {
  const ledger = new Ledger(view, await readLiveness(source.read, view));
  const isHeld = ledger.running.some(({ fencingToken }) => fencingToken !== view.releasedToken);
  const lock = isHeld ? await source.inspectLock(view.keys.claim).catch(nullIfDenied) : null;
  return statusOf(ledger, nowMs, Date.parse(lock?.holders[0]?.instance?.labels[STALLED_LABEL] ?? '') || null);
}

export function statusOf(ledger: Ledger, nowMs: number, stalledSinceMs: number | null): JobStatus {
  const job = factsOf(ledger, nowMs, stalledSinceMs);
  const problems = problemsOf(job, ledger, nowMs);
  return { ...job, state: stateOf(job, problems[0]?.kind), problems, needsAttention: problems.length > 0 };
}

function stateOf(
  { lastRun, paused, missedSinceMs, retrying, unresolved }: JobFacts,
  worst?: JobProblem['kind'],
): JobStatus['state'] {
  if (worst === 'stalled' || worst === 'stuck' || worst === 'overdue' || worst === 'blocked') return worst;
  const outcome = lastRun?.outcome ?? 'succeeded';
  if (outcome === 'running') return outcome;
  if (paused !== null) return 'paused';
  if (missedSinceMs !== null) return 'missed';
  // Programs switch over the states, so a retry has none of its own.
  if (retrying) return worst ?? 'running';
  if (outcome === 'unrecorded') return worst ?? 'unknown';
  if (outcome === 'succeeded' || worst === undefined || unresolved) return worst ?? 'ok';
  return outcome === 'timedOut' ? 'failed' : outcome;
}
