import {
  CRON_CLAIMS,
  CRON_RECORDS,
  CRONER_OPTIONS,
  CronKeys,
  isSameSchedule,
  STALLED_LABEL,
} from '@latchkey/contracts';
import type { CronJobRecord, CronReplicaRecord, CronRunRecord, CronSchedule, InstanceInfo } from '@latchkey/contracts';
import { Cron } from 'croner';
import { jsonIn, listOf, rangeOf, readAll, readHolders, type KeyRecord, type RangeReader } from './key-reader.js';

const FIRE_TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;
/** Allows for the start of a run, and for clocks that differ a little. */
const MISSED_AFTER_MS = 5_000;
const MAX_AHEAD_MS = 60_000;

type LastRun = Partial<Omit<CronRunRecord, 'outcome'>> & {
  readonly fireTimeMs: number;
  /** `unrecorded`: only its claim exists or may be read. */
  readonly outcome: CronRunRecord['outcome'] | 'crashed' | 'unrecorded';
};

type JobFacts = {
  readonly name: string;
  readonly schedules: readonly CronSchedule[];
  /** Those that schedule it now and keep records. */
  readonly replicaCount: number;
  readonly lastRun: LastRun | null;
  /** The first fire time after the last run, if it has passed. */
  readonly missedSinceMs: number | null;
  /** The first fire time that passed during the current run. */
  readonly overdueSinceMs: number | null;
  /** Since when the main thread of the current run's instance has been blocked. */
  readonly stalledSinceMs: number | null;
  /** Null if no replica is known to schedule it. */
  readonly nextFireTimeMs: number | null;
};

type Trouble = 'stalled' | 'overdue' | 'blocked' | 'missed' | 'failed' | 'crashed' | 'interrupted' | 'unscheduled';

export type JobStatus = JobFacts & {
  /** The most pressing of the facts. */
  readonly state: Trouble | 'ok' | 'running' | 'unknown';
  readonly needsAttention: boolean;
};

type Source = {
  readonly read: RangeReader;
  readonly inspectLock: (
    name: string,
  ) => Promise<{ readonly holders: readonly { readonly instance?: InstanceInfo | null }[] }>;
};
type Options = { readonly nowMs: number; readonly only?: string | undefined };

/** The jobs whose claims or records begin with one of the prefixes. */
export async function readJobs(
  source: Source,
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
  for (const name of [...byJob.keys()].sort()) {
    const records = byJob.get(name) ?? [];
    const stored = factsOf(name, records, nowMs);
    if (stored.lastRun === null && stored.schedules.length === 0) continue;
    const job = await withCurrentRun(source, stored, { records, revision: at?.revision ?? 0, nowMs });
    const state = stateOf(job, nowMs);
    jobs.push({ ...job, state, needsAttention: !['ok', 'running', 'unknown'].includes(state) });
  }
  return jobs;
}

const jobOf = (key: string): string =>
  key.startsWith(CRON_CLAIMS) ? key.slice(CRON_CLAIMS.length) : key.slice(CRON_RECORDS.length, key.lastIndexOf('/'));

function stateOf({ lastRun, ...job }: JobFacts, nowMs: number): JobStatus['state'] {
  if (job.stalledSinceMs !== null) return 'stalled';
  if (job.overdueSinceMs !== null) return 'overdue';
  if (lastRun !== null && lastRun.fireTimeMs > nowMs + MAX_AHEAD_MS) return 'blocked';
  if (job.missedSinceMs !== null) return 'missed';
  if (lastRun?.outcome === 'unrecorded') return 'unknown';
  if (lastRun !== null && lastRun.outcome !== 'succeeded') return lastRun.outcome;
  return job.replicaCount === 0 ? 'unscheduled' : 'ok';
}

/** Finds out whether a run that has reported no end has crashed, hangs, or is simply running. */
async function withCurrentRun(
  { read, inspectLock }: Source,
  job: JobFacts,
  { records, revision, nowMs }: { readonly records: readonly KeyRecord[]; revision: number; nowMs: number },
): Promise<JobFacts> {
  const { lastRun: run } = job;
  if (run?.outcome !== 'running') return job;
  const { claim: lock, released } = new CronKeys(job.name);
  const dueMs = nextFireMs(job.schedules, run.fireTimeMs) ?? Infinity;
  const running = { ...job, overdueSinceMs: dueMs < nowMs ? dueMs : null };
  if (records.some(({ key, value }) => key === released && Number(value) === run.fencingToken)) return running;
  // The caller may have a grant on the keys, but none on the lock.
  const found = await Promise.all([readHolders(read, lock, revision), inspectLock(lock)]).catch((error: unknown) => {
    if ((Object(error).body ?? Object(error)).code !== 'PERMISSION_DENIED') throw error;
  });
  if (found === undefined) return running;
  if (found[0].get(lock)?.fencingToken !== run.fencingToken) return { ...job, lastRun: { ...run, outcome: 'crashed' } };
  return { ...running, stalledSinceMs: Date.parse(found[1].holders[0]?.instance?.labels[STALLED_LABEL] ?? '') || null };
}

function factsOf(name: string, records: readonly KeyRecord[], nowMs: number): JobFacts {
  const keys = new CronKeys(name);
  const at = (wanted: string): KeyRecord | undefined => records.find(({ key }) => key === wanted);
  const known = listOf(jsonIn<CronJobRecord>(at(keys.job))?.schedules);
  const replicas = records.filter(({ key }) => key.startsWith(keys.replicas)).map(jsonIn<CronReplicaRecord>);
  // During a deploy, the replicas can differ from each other and from the stored schedule.
  const given =
    replicas.length > 0
      ? replicas.flatMap((each) => listOf(each?.schedules))
      : known.flatMap(({ expression, timeZone, untilMs }) => (untilMs === null ? { expression, timeZone } : []));
  const schedules = [...new Map(given.map((each) => [JSON.stringify(each), each])).values()];
  const { fireTimeMs = 0, outcome, ...run } = jsonIn<CronRunRecord>(at(keys.run)) ?? {};
  const claimedMs = Date.parse(FIRE_TIME.exec(at(keys.claim)?.value ?? '')?.[0] ?? '');
  const recorded = outcome === undefined ? null : { fireTimeMs, outcome, ...run };
  const lastRun: LastRun | null = claimedMs > fireTimeMs ? { fireTimeMs: claimedMs, outcome: 'unrecorded' } : recorded;
  // A new schedule must not hide what the former one has missed.
  const missed = known.flatMap((each) => {
    const dueMs = nextFireMs([each], Math.max(lastRun?.fireTimeMs ?? 0, each.sinceMs)) ?? Infinity;
    const untilMs = schedules.some((own) => isSameSchedule(own, each)) ? nowMs : (each.untilMs ?? 0);
    return dueMs <= untilMs && dueMs + MISSED_AFTER_MS < nowMs ? dueMs : [];
  });
  return {
    name,
    schedules,
    replicaCount: replicas.length,
    lastRun,
    missedSinceMs: missed.length === 0 ? null : Math.min(...missed),
    overdueSinceMs: null,
    stalledSinceMs: null,
    nextFireTimeMs: replicas.length === 0 ? null : nextFireMs(schedules, Math.max(nowMs, claimedMs || 0)),
  };
}

function nextFireMs(schedules: readonly CronSchedule[], afterMs: number): number | null {
  const times = schedules.flatMap(({ expression, timeZone: timezone }) => {
    try {
      return new Cron(expression, { ...CRONER_OPTIONS, timezone }).nextRun(new Date(afterMs))?.getTime() ?? [];
    } catch {
      // This machine may not know the time zone.
      return [];
    }
  });
  return times.length === 0 ? null : Math.min(...times);
}
