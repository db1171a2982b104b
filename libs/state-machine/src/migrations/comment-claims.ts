// Before cluster version 8, a sync marked its versions by their comment. The raise to version 8 applies this, so it can never change.
import { atOnce, type Steps } from '@latchkey/scheduler/steps';
import type { ReplicatedState } from '../apply/apply-context.js';
import { CONFIG_PREFIX, namespacePrefixOf } from '../config/command-types.js';
import { DEFAULT_KEPT_VERSIONS, type ConfigHistoryReader } from '../config/config-history.js';
import type { SettingVersion } from '../config/setting-version.js';
import { copyOfBase, newClaim } from '../sync/claim-changes.js';
import {
  isSameBytes,
  MIGRATED_STAMP,
  NO_HEAD,
  type Claim,
  type PendingClaims,
  type SyncRecord,
} from '../sync/claims.js';
import { key as toKey } from '../ids.js';

export const SYNC_MARK = '[sync ';
/** A deleted key cannot get a version. When a file drops it too, a version of another key says so, with these words. */
export const DROPPED_MARK = 'adopted; dropped:';
export const DROPPED_HASH_CHARACTERS = 8;
/** They must fit in one row. */
const MAX_DROPPED = 20_000;

const DOUBTFUL = newClaim({ source: '', fileName: '', author: '' }, { ...MIGRATED_STAMP, form: 'doubtful' }, 0);

/** The mark names a file, so that a person's own comment, such as "[sync 4f2a1c] deploy", is not taken for it. */
export const isSyncComment = (comment: string): boolean => /^\[sync .+?\.[a-z]+\]( |$)/is.test(comment);

const fileNameIn = (comment: string): string => comment.slice(SYNC_MARK.length).replace(/\]( .*)?$/s, '');

export const pendingInComment = (comment: string): PendingClaims | null =>
  isSyncComment(comment) ? { source: '', fileName: fileNameIn(comment), stamps: [] } : null;

export function* recordInComments(history: ConfigHistoryReader, prefix: string): Steps<SyncRecord> {
  const [claims, droppedAt] = [new Map<string, readonly Claim[]>(), new Map<string, number>()];
  let { revision, author } = NO_HEAD;
  for (const key of history.keys(prefix, 0)) {
    const versions = history.versions(key);
    const synced = versions.filter(({ comment }) => isSyncComment(comment));
    for (const { comment, modRevision } of synced)
      for (const hash of comment.split(`] ${DROPPED_MARK} `)[1]?.split(' ') ?? [])
        if (hash.length === DROPPED_HASH_CHARACTERS)
          droppedAt.set(hash, Math.max(modRevision, droppedAt.get(hash) ?? 0));
    const last = synced.at(-1);
    if (last !== undefined && last.modRevision > revision) ({ modRevision: revision, author } = last);
    if (last === undefined && versions[0]?.isFirst === false) claims.set(key.slice(prefix.length), [DOUBTFUL]);
    if (last !== undefined && last.value !== null) claims.set(key.slice(prefix.length), [claimOf(last, versions)]);
    yield versions.length;
  }
  const { sinceRevision, keptVersions } = history.retentionOf(prefix);
  // A purge may have removed every trace of a sync. But a change of retention leaves the same mark, and often comes first.
  const mayHaveSynced = revision > 0 || (sinceRevision > 0 && keptVersions === DEFAULT_KEPT_VERSIONS);
  const isPurged = mayHaveSynced && sinceRevision >= revision;
  return { head: { serial: 0, revision, author, isPurged, dropped: [...droppedAt].slice(-MAX_DROPPED) }, claims };
}

function claimOf(synced: SettingVersion, versions: readonly SettingVersion[]): Claim {
  const claimant = { source: '', fileName: fileNameIn(synced.comment), author: synced.author };
  const current = versions.at(-1) ?? synced;
  const isEdited = !isSameBytes(synced.value, current.value);
  return {
    ...newClaim(claimant, MIGRATED_STAMP, (isEdited ? synced : current).modRevision),
    base: isEdited ? synced.value : null,
    isPinned: current !== synced && isSameBytes(versions.at(-2)?.value ?? null, current.value),
  };
}

/** Gives the unnamed source what the comments say. After this, no comment has a meaning. */
export function migrateComments(state: ReplicatedState): void {
  const { configHistory, syncRecords, rollouts, hash } = state;
  const keys = [...configHistory.keys(CONFIG_PREFIX), ...configHistory.trimmedPrefixes()];
  for (const prefix of [...new Set(keys.map(namespacePrefixOf))].filter(Boolean).sort()) {
    const { head, claims } = atOnce(recordInComments(configHistory.reader, prefix));
    if (head.revision > 0 || head.isPurged) syncRecords.setHead(prefix, head, hash);
    for (const [name, list] of claims) {
      const key = toKey(prefix + name);
      // A stored key without a claim is a hand edit anyway.
      if (list[0] === DOUBTFUL && state.keySpace.get(key) !== null) continue;
      const copies = list.map((claim) => ({ ...claim, base: copyOfBase(state, key, claim.base) }));
      syncRecords.setClaims(key, copies, hash);
    }
  }
  for (const running of rollouts.running.values())
    if (!running.rollout.isPlan) rollouts.update(running, { sync: pendingInComment(running.rollout.comment) });
}
