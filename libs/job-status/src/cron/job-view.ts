import { CRON_CLAIMS, CRON_RECORDS, CronKeys, isSameSchedule } from '@latchkey/contracts';
import type { CronJobRecord, CronReplicaRecord, CronRequestRecord, CronRunRecord } from '@latchkey/contracts';
import type { CronSchedule, KnownSchedule, Requester } from '@latchkey/contracts';
import { codeOf, jsonIn, listOf, rangeAt, rangeOf, readAll, readHolders } from '../key-reader.js';
import type { KeyRecord, RangeReader } from '../key-reader.js';
import type { JobSummary } from './job-events.js';

const FOLDER_PAGE_SIZE = 100;
const FIRE_TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/** The records of one job at one revision. */
export type JobView = {
  readonly name: string;
  readonly keys: CronKeys;
  readonly revision: number;
  readonly records: ReadonlyMap<string, KeyRecord>;
  /** The last fire time that was started, or -Infinity. */
  readonly claimMs: number;
  readonly known: readonly KnownSchedule[];
  /** Those of the replicas, which can differ during a deploy. Without a replica, the stored ones. */
  readonly schedules: readonly CronSchedule[];
  readonly replicas: readonly CronReplicaRecord[];
  readonly run: CronRunRecord | null;
  readonly extra: CronRunRecord | null;
  /** The fencing token of a run that has released its lock, while its session lives. */
  readonly releasedToken: number | null;
  readonly pause: Requester | null;
  readonly request: (CronRequestRecord & { readonly id: number }) | null;
  readonly summary: JobSummary;
};

/** The job that a claim or a record belongs to. */
export const jobOf = (key: string): string =>
  key.startsWith(CRON_CLAIMS) ? key.slice(CRON_CLAIMS.length) : key.slice(CRON_RECORDS.length, key.lastIndexOf('/'));

const isObject = (value: unknown): boolean => typeof value === 'object' && value !== null;
export const objectsOf = <Item>(list: readonly Item[] | undefined): readonly Item[] => listOf(list).filter(isObject);

/** It reads the values of neither the history nor the checkpoints. */
export function viewOf(name: string, all: Iterable<KeyRecord>, revision: number): JobView {
  const keys = new CronKeys(name);
  const records = new Map([...all].filter(({ key }) => jobOf(key) === name).map((record) => [record.key, record]));
  const at = <Value>(key: string, required: keyof Value): Value | null => {
    const value = jsonIn<Value>(records.get(key));
    // A value that has the field was written as this record.
    return value?.[required] === undefined ? null : (value as Value);
  };
  const known = objectsOf(at<CronJobRecord>(keys.job, 'schedules')?.schedules);
  const replicas = [...records.values()]
    .filter(({ key }) => key.startsWith(keys.replicas))
    .map(jsonIn<CronReplicaRecord>)
    .map((each) => ({ instance: null, ...each, schedules: objectsOf(each?.schedules) }));
  const given =
    replicas.length > 0
      ? replicas.flatMap(({ schedules }) => schedules)
      : known.flatMap(({ expression, timeZone, untilMs }) => (untilMs === null ? { expression, timeZone } : []));
  const claimMs = Date.parse(FIRE_TIME.exec(records.get(keys.claim)?.value ?? '')?.[0] ?? '');
  const request = at<CronRequestRecord>(keys.request, 'author');
  return {
    name,
    keys,
    revision,
    records,
    claimMs: Number.isNaN(claimMs) ? -Infinity : claimMs,
    known,
    schedules: [...new Map(given.map((each) => [JSON.stringify(each), each])).values()],
    replicas,
    run: at<CronRunRecord>(keys.run, 'outcome'),
    extra: at<CronRunRecord>(keys.extra, 'outcome'),
    releasedToken: Number(records.get(keys.released)?.value) || null,
    pause: at<Requester>(keys.pause, 'author'),
    request: request && { ...request, id: records.get(keys.request)?.createRevision ?? 0 },
    summary: summaryOf(at<JobSummary>(keys.summary, 'entered') ?? {}),
  };
}

const summaryOf = (stored: Partial<JobSummary>): JobSummary => ({
  throughMs: null,
  lastSuccess: null,
  failureCount: 0,
  missed: null,
  ...stored,
  entered: { ...stored.entered },
  unresolved: objectsOf(stored.unresolved),
  refunds: listOf(stored.refunds),
});

/** False for keys that an application uses for something else, and after a removal. */
export const isJob = ({ claimMs, run, schedules }: JobView): boolean =>
  claimMs > -Infinity || run !== null || schedules.length > 0;

export const hasSchedule = (schedules: readonly CronSchedule[], wanted: CronSchedule): boolean =>
  schedules.some((each) => isSameSchedule(each, wanted));

export async function readJobView(read: RangeReader, name: string): Promise<JobView> {
  const { claim, job, run, extra, released, pause, request, summary, history, ...keys } = new CronKeys(name);
  const { records, revision } = await readAll(read, rangeAt(claim));
  const folder = await read({ ...rangeOf(keys.records), revision, limit: FOLDER_PAGE_SIZE });
  if (!folder.more) return viewOf(name, [...records, ...folder.records], revision);
  // The folder of the job `sync` also holds the records of every job `sync/<tenant>`.
  const ranges = [
    ...[job, run, extra, released, pause, request, summary, history].map(rangeAt),
    rangeOf(keys.replicas),
    { ...rangeOf(keys.checkpoints), keysOnly: true },
  ];
  const pages = await Promise.all(ranges.map((range) => readAll(read, { ...range, revision })));
  return viewOf(name, [...records, ...pages.flatMap((page) => page.records)], revision);
}

/** Whether a run that has stored no end is still going on. */
export type IsAlive = (run: CronRunRecord) => boolean;

/** A caller may have a grant on the keys, but none on the lock. To that caller, no run seems to have crashed. */
export async function readLiveness(read: RangeReader, view: JobView): Promise<IsAlive> {
  const { keys, run, extra, releasedToken, revision } = view;
  if (run?.outcome !== 'running' && extra?.outcome !== 'running') return () => false;
  const holders = await readHolders(read, keys.claim, revision).catch(nullIfDenied);
  const tokens = [holders?.get(keys.claim)?.fencingToken, releasedToken];
  return ({ fencingToken }) => holders === null || tokens.includes(fencingToken);
}

export function nullIfDenied(error: unknown): null {
  if (codeOf(error) === 'PERMISSION_DENIED') return null;
  throw error;
}
