import {
  CRON_CLAIMS,
  CRON_RECORDS,
  CronKeys,
  PartitionKeys,
  PROBLEM_AFTER_MS,
  STALLED_LABEL,
} from '@latchkey/contracts';
import { bytesOfText, instanceOf, textOfBytes } from '@latchkey/node-service';
import { prefixRange, type KeyRange, type KeyRecord, type StateReader } from '@latchkey/state-machine';
import type { Item, Subject } from './messages.js';

const GROUPS = 'partitions/';
const PAGE_SIZE = 250;
/** A full group has a lock for each of its 10,000 partitions, and can have three records for each. */
const MAX_SUBJECT_KEYS = 60_000;
const MAX_SUBJECT_BYTES = 32 * 1024 * 1024;

const decoder = new TextDecoder();

const read = (reader: StateReader, range: KeyRange, limit: number): readonly KeyRecord[] =>
  reader.range({ range, limit, keysOnly: false, revision: null }).records;
const only = (key: string): KeyRange => ({ start: key, end: `${key}\0` });

export const hasJobKeys = (reader: StateReader): boolean =>
  [CRON_CLAIMS, CRON_RECORDS, GROUPS].some((prefix) => read(reader, prefixRange(prefix), 1).length > 0);

/** What a caller must be allowed to read in order to see the subject's name. */
export function rangesToRead({ kind, name }: Subject): readonly KeyRange[] {
  if (kind === 'group') return [prefixRange(new PartitionKeys(bytesOfText(name)).prefix)];
  const { claim, records } = new CronKeys(bytesOfText(name));
  return [only(claim), prefixRange(records)];
}

/** Each name that may be a job's, once. Null stands for any other key, so that the caller can pause. */
export function* jobNames(reader: StateReader): Generator<string | null> {
  const seen = new Set<string>();
  // The records come first, because an application may have many keys of its own among the claims.
  for (const prefix of [CRON_RECORDS, CRON_CLAIMS]) {
    const range = prefixRange(prefix);
    for (let page = read(reader, range, PAGE_SIZE); page.length > 0;) {
      for (const { key } of page) {
        const name = key.slice(prefix.length, prefix === CRON_CLAIMS ? undefined : key.lastIndexOf('/'));
        // A removed job leaves its history.
        const isNew = !seen.has(name) && key !== new CronKeys(name).history;
        if (isNew) seen.add(name);
        yield isNew ? textOfBytes(name) : null;
      }
      page = read(reader, { ...range, start: `${page.at(-1)?.key}\0` }, PAGE_SIZE);
    }
  }
}

/** As `jobNames`. It jumps from folder to folder. */
export function* groupNames(reader: StateReader): Generator<string | null> {
  const range = prefixRange(GROUPS);
  for (let [first] = read(reader, range, 1); first !== undefined;) {
    const [, name = '', rest] = first.key.split('/');
    const isGroup = rest !== undefined && read(reader, only(new PartitionKeys(name).count), 1).length > 0;
    yield isGroup ? textOfBytes(name) : null;
    // "0" follows "/".
    [first] = read(reader, { ...range, start: rest === undefined ? `${first.key}\0` : `${GROUPS}${name}0` }, 1);
  }
}

/** Records are immutable, so one short step takes them all at one revision, and later steps convert them. */
export function* copyRecords(reader: StateReader, subject: Subject, isOverQuota: boolean): Generator<Item> {
  const nowMs = Date.now();
  const { stored, locks } = (subject.kind === 'job' ? recordsOfJob : recordsOfGroup)(reader, bytesOfText(subject.name));
  const isTooLarge =
    stored.length + locks.length > MAX_SUBJECT_KEYS ||
    stored.reduce((sum, { value }) => sum + value.length, 0) > MAX_SUBJECT_BYTES;
  const leases = new Set<KeyRecord['leaseId']>();
  for (const records of isTooLarge ? [] : [stored, locks])
    for (const { key, value, createRevision, modRevision, updatedAtMs, leaseId } of records) {
      leases.add(leaseId);
      yield {
        key: textOfBytes(key),
        value: records === locks ? '' : decoder.decode(value),
        createRevision,
        modRevision,
        updatedAtMs,
      };
    }
  const instances = [...leases]
    .filter((lease) => lease !== null)
    .flatMap((lease) => {
      const instance = instanceOf(reader, lease);
      return instance !== null && STALLED_LABEL in instance.labels ? { ...instance, lease } : [];
    });
  yield { ...subject, nowMs, isOverQuota, instances, isTooLarge };
}

type Records = Readonly<Record<'stored' | 'locks', readonly KeyRecord[]>>;

/** Key by key, because the folder also holds the history, the checkpoints, and the jobs whose names go on with a slash. */
function recordsOfJob(reader: StateReader, name: string): Records {
  const { records: _folder, history, checkpoints, replicas, ...keys } = new CronKeys(name);
  const ranges = [...Object.values(keys).map(only), prefixRange(replicas)];
  const locks = reader.queue('locks', keys.claim, 1).map(({ record }) => record);
  // The history and the time of a checkpoint tell whether a long run is unusual.
  const isLong = locks.some(({ updatedAtMs }) => Date.now() - updatedAtMs >= PROBLEM_AFTER_MS);
  const saved = isLong ? read(reader, prefixRange(checkpoints), PAGE_SIZE) : [];
  // With `catchUp: 'all'`, only the history tells what replicas of 0.6 have left undone.
  if (isLong || decoder.decode(read(reader, only(keys.summary), 1)[0]?.value).includes('"owed":'))
    ranges.push(only(history));
  return { stored: [...ranges.flatMap((range) => read(reader, range, MAX_SUBJECT_KEYS + 1)), ...saved], locks };
}

function recordsOfGroup(reader: StateReader, name: string): Records {
  const { prefix, state } = new PartitionKeys(name);
  return {
    stored: read(reader, { start: prefix, end: state }, MAX_SUBJECT_KEYS + 1),
    locks: read(reader, prefixRange(`locks/${prefix}`), MAX_SUBJECT_KEYS + 1),
  };
}
