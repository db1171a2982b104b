import { CRONER_OPTIONS, CronKeys } from '@latchkey/contracts';
import type { CronJobRecord, CronReplicaRecord, CronRunRecord, CronSchedule } from '@latchkey/contracts';
import { Cron } from 'croner';
import { jsonIn, listOf, rangeOf, readAll, readHolders, type KeyRecord, type RangeReader } from './key-reader.js';

const JOB_OF_KEY = /^cron\/(.*?)(?:#job|#run|#replica\/[\da-f]{16})?$/s;
const FIRE_TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;
/** A fire time waits this long for the cluster or for the previous run. */
const MISSED_AFTER_MS = 60_000;

type LastRun = Partial<Omit<CronRunRecord, 'outcome'>> & {
  readonly fireTimeMs: number;
  /** `unrecorded`: a replica before 0.5 has run it. */
  readonly outcome: CronRunRecord['outcome'] | 'crashed' | 'unrecorded';
};

export type JobStatus = {
  readonly name: string;
  readonly schedules: readonly CronSchedule[];
  /** Those of 0.5 or later that schedule it now. */
  readonly replicaCount: number;
  readonly lastRun: LastRun | null;
  /** The first fire time after the last run, if it has passed. */
  readonly missedSinceMs: number | null;
  /** Null if no replica is known to schedule it. */
  readonly nextFireTimeMs: number | null;
};

type Options = { readonly nowMs: number; readonly only?: string | undefined };

/** The jobs whose keys begin with one of the prefixes. */
export async function readJobs(
  read: RangeReader,
  prefixes: readonly string[],
  { nowMs, only }: Options,
): Promise<readonly JobStatus[]> {
  const jobs: JobStatus[] = [];
  for (const prefix of prefixes) {
    const { records, revision } = await readAll(read, rangeOf(prefix));
    const byJob = new Map<string, KeyRecord[]>();
    for (const record of records) {
      const name = JOB_OF_KEY.exec(record.key)?.[1] ?? '';
      if ((only ?? name) === name) byJob.set(name, [...(byJob.get(name) ?? []), record]);
    }
    for (const [name, own] of byJob) {
      const job = statusOf(name, own, nowMs);
      if (job.lastRun !== null || job.schedules.length > 0) jobs.push(await withCrashFound(read, job, revision));
    }
  }
  return jobs;
}

async function withCrashFound(read: RangeReader, job: JobStatus, revision: number): Promise<JobStatus> {
  if (job.lastRun?.outcome !== 'running') return job;
  const lock = new CronKeys(job.name).claim;
  const holder = (await readHolders(read, lock, revision)).get(lock);
  return holder?.fencingToken === job.lastRun.fencingToken
    ? job
    : { ...job, lastRun: { ...job.lastRun, outcome: 'crashed' } };
}

function statusOf(name: string, records: readonly KeyRecord[], nowMs: number): JobStatus {
  const keys = new CronKeys(name);
  const at = (wanted: string): KeyRecord | undefined => records.find(({ key }) => key === wanted);
  const definition = jsonIn<CronJobRecord>(at(keys.job));
  const replicas = records.filter(({ key }) => key.startsWith(keys.replicas)).map(jsonIn<CronReplicaRecord>);
  // During a deploy, the replicas can differ from each other and from the stored schedule.
  const given = (replicas.length > 0 ? replicas : [definition]).flatMap((each) => listOf(each?.schedules));
  const schedules = [...new Map(given.map((each) => [JSON.stringify(each), each])).values()];
  const { fireTimeMs = 0, outcome, ...run } = jsonIn<CronRunRecord>(at(keys.run)) ?? {};
  const claimedMs = Date.parse(FIRE_TIME.exec(at(keys.claim)?.value ?? '')?.[0] ?? '');
  const recorded = outcome === undefined ? null : { fireTimeMs, outcome, ...run };
  const lastRun: LastRun | null = claimedMs > fireTimeMs ? { fireTimeMs: claimedMs, outcome: 'unrecorded' } : recorded;
  const dueMs = nextFireMs(schedules, Math.max(lastRun?.fireTimeMs ?? 0, definition?.sinceMs ?? nowMs));
  return {
    name,
    schedules,
    replicaCount: replicas.length,
    lastRun,
    missedSinceMs: dueMs !== null && dueMs + MISSED_AFTER_MS < nowMs ? dueMs : null,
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
