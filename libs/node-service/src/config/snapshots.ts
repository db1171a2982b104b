import type { WireDifference } from '@latchkey/contracts';
import {
  key as toKey,
  pastValueBytes,
  prefixRange,
  revision as toRevision,
  singleKey,
  type Key,
  type PastRecord,
  type StateReader,
} from '@latchkey/state-machine';
import { errorBodyOfRefusal, wireError, WireError } from '../wire/wire-error.js';
import { settingKey } from './config-command.js';
import type { ConfigParts } from './config-parts.js';
import { withinNamespace } from './schema-checker.js';

/** Of the settings that one diff, rollback, import or export reads. */
const MAX_SNAPSHOT_KEYS = 50_000;
const MAX_SNAPSHOT_BYTES = 8 * 1024 * 1024;

/** One key, the keys under a prefix, or the whole namespace. */
export type Scope = { readonly namespace: string; readonly key?: string; readonly prefix?: string };
/** Values by their keys within the namespace. Keys on a lease belong to a running process, and are left out. */
export type Snapshot = ReadonlyMap<string, Uint8Array>;

/** The settings as of a revision, or an error: never a part of them. @throws WireError COMPACTED, FUTURE_REVISION, TOO_LARGE */
export async function snapshotAt({ reader, past }: ConfigParts, scope: Scope, revision: number): Promise<Snapshot> {
  const all =
    revision < reader.compactRevision ? fromHistory(reader, scope, revision) : fromKeySpace(reader, scope, revision);
  const records = all.filter(({ leaseId }) => leaseId === null);
  if (records.reduce((sum, record) => sum + record.key.length + pastValueBytes(record), 0) > MAX_SNAPSHOT_BYTES)
    throw tooLarge();
  return past.with(
    records,
    (valueOf) => new Map(records.map((record) => [withinNamespace(record.key), valueOf(record).value])),
  );
}

/** In key order. */
export function differences(from: Snapshot, to: Snapshot): readonly WireDifference[] {
  return [...new Set([...from.keys(), ...to.keys()])]
    .map((key) => ({ key, before: from.get(key) ?? null, after: to.get(key) ?? null }))
    .filter(({ before, after }) => before === null || after === null || Buffer.compare(before, after) !== 0)
    .sort((a, b) => (a.key < b.key ? -1 : 1));
}

function fromKeySpace(reader: StateReader, { namespace, key, prefix }: Scope, revision: number): readonly PastRecord[] {
  const range =
    key === undefined ? prefixRange(settingKey(namespace, prefix)) : singleKey(toKey(settingKey(namespace, key)));
  const found = reader.range({ range, limit: MAX_SNAPSHOT_KEYS, revision: toRevision(revision), keysOnly: false });
  if ('code' in found) throw new WireError(errorBodyOfRefusal(found));
  if (found.more) throw tooLarge();
  return found.records;
}

function fromHistory(reader: StateReader, scope: Scope, revision: number): readonly PastRecord[] {
  const { namespace, key, prefix } = scope;
  if (key !== undefined) return versionAt(reader, toKey(settingKey(namespace, key)), revision);
  if (predatesHistory(reader, revision)) throw notKept(reader, `namespace ${namespace}`, revision);
  const changed = reader.configHistory.keys(settingKey(namespace, prefix), MAX_SNAPSHOT_KEYS + 1);
  if (changed.length > MAX_SNAPSHOT_KEYS) throw tooLarge();
  const present = fromKeySpace(reader, scope, reader.revision).map((record) => record.key);
  return [...new Set([...changed, ...present])].flatMap((each) => versionAt(reader, each, revision));
}

/** Empty if the setting did not exist then. */
function versionAt(reader: StateReader, key: Key, revision: number): readonly PastRecord[] {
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
    `one request can read at most ${MAX_SNAPSHOT_KEYS} settings and ${MAX_SNAPSHOT_BYTES} bytes of them; use a prefix or smaller namespaces`,
  );
