// The base of a setting is what a sync last wrote or adopted. It is read from the setting's history, where a sync marks its versions by
// their comment. So a sync needs no state of its own and no grant beyond its namespace, and a promoted roll-out moves the base
// in the same revision as the value, even if its caller is gone.
import { createHash } from 'node:crypto';
import { MAX_COMMENT_BYTES } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { DEFAULT_KEPT_VERSIONS, type StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../../kv/pages.js';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from '../config-command.js';
import { withinNamespace } from '../schema-findings.js';

const MARK = '[sync ';
const ADOPTED = 'adopted';
/** A deleted key cannot get a version. When a file drops it too, a version of another key says so, with these words. */
const DROPPED = `${ADOPTED}; dropped:`;
const HASH_CHARACTERS = 8;
export const MAX_DROPPED_PER_COMMENT = 64;

export type Base = {
  readonly value: Uint8Array;
  readonly revision: number;
  readonly fileName: string;
  /** A person has written the stored value again, as one does to stop a roll-out of another. That is an edit too. */
  readonly isPinned: boolean;
};

export type Bases = {
  /** The keys that the file had. */
  readonly known: ReadonlyMap<string, Base>;
  /** Keys whose history has been cut, and has no version of a sync. */
  readonly unknown: ReadonlySet<string>;
  readonly syncRevision: number;
  /** Who wrote that revision; null if no sync has written one. */
  readonly syncAuthor: string | null;
  /** A purge forgets deleted keys. Until the next write of a sync, a key without a history may have been deleted by hand. */
  readonly isPurged: boolean;
};

/** The mark names a file, so that a person's own comment, such as "[sync 4f2a1c] deploy", is not taken for it. */
export const isSyncComment = (comment: string): boolean => /^\[sync .+?\.[a-z]+\]( |$)/is.test(comment);

export const fileNameIn = (comment: string): string =>
  textOfBytes(comment.slice(MARK.length).replace(/\]( .*)?$/s, ''));

/** The end of the text makes room for the mark. */
export function syncComment(fileName: string, text: string = ''): string {
  const bytes = Buffer.from(`${MARK}${fileName}] ${text}`.trimEnd());
  return new TextDecoder().decode(bytes.subarray(0, MAX_COMMENT_BYTES), { stream: true });
}

export const adoptionComment = (fileName: string, droppedKeys: readonly string[]): string =>
  syncComment(fileName, droppedKeys.length === 0 ? ADOPTED : [DROPPED, ...droppedKeys.map(hashOf)].join(' '));

export function* basesOf(reader: StateReader, namespace: string): Steps<Bases> {
  const [known, unknown, droppedAt] = [new Map<string, Base>(), new Set<string>(), new Map<string, number>()];
  let syncRevision = 0;
  let syncAuthor: string | null = null;
  for (const key of keysWithHistory(reader, settingKey(namespace))) {
    const versions = reader.configHistory.versions(key);
    const synced = versions.filter(({ comment }) => isSyncComment(comment));
    for (const { comment, modRevision } of synced)
      for (const hash of comment.split(`] ${DROPPED} `)[1]?.split(' ') ?? [])
        droppedAt.set(hash, Math.max(modRevision, droppedAt.get(hash) ?? 0));
    const last = synced.at(-1);
    if (last !== undefined && last.modRevision > syncRevision)
      ({ modRevision: syncRevision, author: syncAuthor } = last);
    if (last === undefined && versions[0]?.isFirst === false) unknown.add(withinNamespace(key));
    if (last !== undefined && last.value !== null) {
      const fileName = fileNameIn(last.comment);
      const [previous, current] = [versions.at(-2)?.value, versions.at(-1)?.value];
      const isPinned =
        versions.at(-1) !== last &&
        previous instanceof Uint8Array &&
        current instanceof Uint8Array &&
        Buffer.compare(previous, current) === 0;
      known.set(withinNamespace(key), { value: last.value, revision: last.modRevision, fileName, isPinned });
    }
    yield versions.length;
  }
  for (const [key, { revision }] of droppedAt.size === 0 ? [] : known) {
    if ((droppedAt.get(hashOf(key)) ?? 0) > revision) known.delete(key);
    yield;
  }
  const { sinceRevision, keptVersions } = reader.configHistory.retentionOf(settingKey(namespace));
  // A purge may have removed every trace of a sync. But a change of retention leaves the same mark, and often comes first.
  const mayHaveSynced = syncRevision > 0 || (sinceRevision > 0 && keptVersions === DEFAULT_KEPT_VERSIONS);
  return { known, unknown, syncRevision, syncAuthor, isPurged: mayHaveSynced && sinceRevision >= syncRevision };
}

const hashOf = (key: string): string => createHash('sha256').update(key).digest('base64url').slice(0, HASH_CHARACTERS);
