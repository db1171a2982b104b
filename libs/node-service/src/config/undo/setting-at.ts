import {
  key as toKey,
  revision as toRevision,
  type Key,
  type PastRecord,
  type StateReader,
} from '@latchkey/state-machine';
import { errorBodyOfRefusal, WireError } from '../../wire/wire-error.js';
import { settingKey } from '../settings/config-command.js';
import type { ConfigParts } from '../commit/config-parts.js';
import { heldVersions } from '../settings/setting-history.js';
import { versionAt, type Snapshot } from '../settings/snapshots.js';

/** One setting as it was at a revision, also on a lease. Empty if it did not exist. @throws WireError */
export async function settingAt(
  { reader, past }: ConfigParts,
  { namespace, key }: { readonly namespace: string; readonly key: string },
  revision: number,
  mustExist: boolean,
): Promise<Snapshot> {
  const record = recordAt(reader, toKey(settingKey(namespace, key)), revision, mustExist);
  return record === null ? new Map() : past.with([record], (valueOf) => new Map([[key, valueOf(record).value]]));
}

/**
 * The key's record at a revision. This reaches further back than a read, because a compaction keeps the version that is
 * current then, however old it is.
 * @throws WireError
 */
function recordAt(reader: StateReader, key: Key, revision: number, mustExist: boolean): PastRecord | null {
  const version = heldVersions(reader, key).findLast((each) => each.revision <= revision);
  if (version !== undefined && revision <= reader.revision) return version.record;
  const found = reader.getAt(key, toRevision(revision));
  if (found === null || !('code' in found)) return found;
  // The setting's own history may show that it did not exist yet. With `mustExist` that is a refusal too.
  if (found.code === 'COMPACTED' && !mustExist) {
    const [record = null] = versionAt(reader, key, revision);
    if (record !== null || !existedOnLease(reader, key, revision)) return record;
  }
  throw new WireError(errorBodyOfRefusal(found));
}

/**
 * Whether the key existed on a lease at that revision. The history has no version of such a value, but a later version
 * tells when the key was created.
 */
function existedOnLease(reader: StateReader, key: Key, revision: number): boolean {
  const later = reader.configHistory.versions(key).find(({ modRevision }) => modRevision > revision) ?? reader.get(key);
  return later !== null && later.value !== null && later.createRevision <= revision;
}
