import type { WireDifference } from '@latchkey/contracts';
import type { Clock } from '@latchkey/replica';
import { andThen, eachInSteps, oneStep, schedulerOf, type Steps } from '@latchkey/scheduler';
import {
  key as toKey,
  pastValueBytes,
  prefixRange,
  revision as toRevision,
  type Key,
  type KeyRange,
  type KeyRecord,
  type PastRecord,
  type StateReader,
} from '@latchkey/state-machine';
import type { PastValues, ValueOf } from '../../cluster/history/past-values.js';
import { currentKeys, keysWithHistory } from '../../kv/pages.js';
import { errorBodyOfRefusal, wireError, WireError } from '../../wire/wire-error.js';
import { settingKey } from './config-command.js';
import { withinNamespace } from './schema-findings.js';

/** The limits on the settings that one diff, rollback, import or export reads. */
export const MAX_SNAPSHOT_KEYS = 50_000;
export const MAX_SNAPSHOT_BYTES = 8 * 1024 * 1024;

/** The listed keys, those under a prefix, or the whole namespace. */
export type Scope = { readonly namespace: string; readonly prefix?: string; readonly keys?: readonly string[] };
/** Values by their keys within the namespace. Keys on a lease belong to a running process, and are left out. */
export type Snapshot = ReadonlyMap<string, Uint8Array>;

type SnapshotParts = { readonly reader: StateReader; readonly past: PastValues; readonly clock: Clock };

/** The settings as of a revision, or an error: never a part of them. @throws WireError COMPACTED, FUTURE_REVISION, TOO_LARGE */
export async function snapshotAt<Parts extends SnapshotParts>(
  parts: Parts,
  scope: Scope,
  revision: number,
  shown = (_: Parts, record: KeyRecord): KeyRecord => record,
): Promise<Snapshot> {
  const { reader, past, clock } = parts;
  const scheduler = schedulerOf(clock);
  return andThen(scheduler.run(recordsAt(reader, scope, revision)), (records) =>
    past.with(records, (valueOf) => scheduler.run(snapshotOf(records, (record) => shown(parts, valueOf(record))))),
  );
}

/** The differences between two snapshots, in key order. */
export function differences(from: Snapshot, to: Snapshot): readonly WireDifference[] {
  const changes: WireDifference[] = [];
  for (const [key, before] of from) {
    const after = to.get(key) ?? null;
    if (after === null || Buffer.compare(before, after) !== 0) changes.push({ key, before, after });
  }
  for (const [key, after] of to) if (!from.has(key)) changes.push({ key, before: null, after });
  return changes.sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** What the first attempt of a repeated request changed, if that can still be read. */
export const changesAt = (parts: SnapshotParts, scope: Scope, revision: number): Promise<readonly WireDifference[]> =>
  Promise.all([snapshotAt(parts, scope, revision - 1), snapshotAt(parts, scope, revision)]).then(
    (pair) => schedulerOf(parts.clock).run(oneStep(() => differences(...pair))),
    () => [],
  );

function* snapshotOf(records: readonly PastRecord[], valueOf: ValueOf): Steps<Snapshot> {
  const snapshot = new Map<string, Uint8Array>();
  yield* eachInSteps(records, (record) => snapshot.set(withinNamespace(record.key), valueOf(record).value));
  return snapshot;
}

function* recordsAt(reader: StateReader, scope: Scope, revision: number): Steps<readonly PastRecord[]> {
  const all =
    (yield* ofListedKeys(reader, scope, revision)) ??
    (yield* fromKeySpace(reader, scope, revision)) ??
    (yield* fromHistory(reader, scope, revision));
  const records = all.filter(({ leaseId }) => leaseId === null);
  if (records.reduce((sum, record) => sum + record.key.length + pastValueBytes(record), 0) > MAX_SNAPSHOT_BYTES)
    throw tooLarge();
  return records;
}

/** The records of the scope's listed keys, or null if it lists none. */
function* ofListedKeys(reader: StateReader, scope: Scope, revision: number): Steps<readonly PastRecord[] | null> {
  if (scope.keys === undefined) return null;
  const records: PastRecord[] = [];
  yield* eachInSteps(scope.keys, (key) =>
    records.push(...versionAt(reader, toKey(settingKey(scope.namespace, key)), revision)),
  );
  return records;
}

const rangeOf = ({ namespace, prefix }: Scope): KeyRange => prefixRange(settingKey(namespace, prefix));

/** Reads the scope from the key space. Returns null if the revision is compacted. */
function* fromKeySpace(reader: StateReader, scope: Scope, revision: number): Steps<readonly PastRecord[] | null> {
  const query = { range: rangeOf(scope), limit: MAX_SNAPSHOT_KEYS, revision: toRevision(revision), keysOnly: false };
  const found = yield* reader.rangeSteps(query);
  if ('code' in found) {
    if (found.code === 'COMPACTED') return null;
    throw new WireError(errorBodyOfRefusal(found));
  }
  if (found.more) throw tooLarge();
  return found.records;
}

function* fromHistory(reader: StateReader, scope: Scope, revision: number): Steps<readonly PastRecord[]> {
  const { namespace, prefix } = scope;
  if (predatesHistory(reader, revision)) throw notKept(reader, `namespace ${namespace}`, revision);
  const changed = reader.configHistory.keys(settingKey(namespace, prefix), MAX_SNAPSHOT_KEYS + 1);
  const present = reader.range({ range: rangeOf(scope), limit: MAX_SNAPSHOT_KEYS, revision: null, keysOnly: false });
  if (changed.length > MAX_SNAPSHOT_KEYS || present.more) throw tooLarge();
  yield;
  const records: PastRecord[] = [];
  yield* eachInSteps(new Set([...changed, ...present.records.map((record) => record.key)]), (each) =>
    records.push(...versionAt(reader, each, revision)),
  );
  return records;
}

/** The setting's version at a revision, or an empty list if it did not exist then. */
export function versionAt(reader: StateReader, key: Key, revision: number): readonly PastRecord[] {
  const current = reader.get(key);
  if (current !== null && current.modRevision <= revision) return [current];
  const versions = reader.configHistory.versions(key);
  const version = versions.findLast(({ modRevision }) => modRevision <= revision);
  if (version !== undefined) return version.value === null ? [] : [{ ...version, value: version.value, leaseId: null }];
  if (versions[0]?.isFirst === false || predatesHistory(reader, revision))
    throw notKept(reader, withinNamespace(key), revision);
  return [];
}

const predatesHistory = ({ configHistory: { sinceRevision } }: StateReader, revision: number): boolean =>
  sinceRevision === 0 || revision < sinceRevision;

const notKept = ({ compactRevision }: StateReader, subject: string, revision: number): WireError =>
  wireError('COMPACTED', `the history of ${subject} does not reach back to revision ${revision}`, { compactRevision });

const tooLarge = (): WireError =>
  wireError(
    'TOO_LARGE',
    `one request can read at most ${MAX_SNAPSHOT_KEYS} settings and ${MAX_SNAPSHOT_BYTES} bytes of them; select fewer with a key prefix, or split the namespace`,
  );

/** A misspelt name must not pass for an empty one. @throws WireError NOT_FOUND if it has neither settings nor history */
export function refuseUnknownName(reader: StateReader, { namespace, prefix = '' }: Scope): void {
  const start = settingKey(namespace, prefix);
  if (keysWithHistory(reader, start).next().done === true && currentKeys(reader, start).next().done === true)
    throw wireError('NOT_FOUND', `no settings under ${namespace}/${prefix}, now or in the history; check the name`);
}
