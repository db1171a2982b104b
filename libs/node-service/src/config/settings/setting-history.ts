import type { HistoryResult } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import type { Key, PastRecord, StateReader } from '@latchkey/state-machine';
import { keysWithHistory } from '../../kv/pages.js';
import { textOfBytes } from '../../wire/key-text.js';
import { settingKey } from './config-command.js';

type HeldVersion = Omit<HistoryResult['versions'][number], 'record'> & { readonly record: PastRecord | null };

/** Every version of a key that can be read, oldest first: those not yet compacted and, for a setting, its own history. */
export function heldVersions(reader: StateReader, key: Key): readonly HeldVersion[] {
  const { sinceRevision } = reader.configHistory.retentionOf(key);
  const currentRevision = reader.get(key)?.modRevision;
  const recent = reader.history(key).filter(({ revision }) => revision > sinceRevision || revision === currentRevision);
  const kept = reader.configHistory.versions(key);
  if (kept.length === 0) return recent;
  const versions = new Map<number, HeldVersion>(recent.map((version) => [version.revision, version]));
  for (const version of kept) {
    const { modRevision: revision, value, updatedAtMs, author, comment } = version;
    versions.set(revision, {
      revision,
      // The setting's history has a deletion where the key space has a value on a lease.
      record: value === null ? (versions.get(revision)?.record ?? null) : { ...version, value, leaseId: null },
      updatedAtMs,
      ...(author === '' ? {} : { author: textOfBytes(author) }),
      ...(comment === '' ? {} : { comment: textOfBytes(comment) }),
    });
  }
  return [...versions.values()].sort((a, b) => a.revision - b.revision);
}

/** A purge counts as a write, because it may have removed the trace of one. */
export function* lastWriteIn(reader: StateReader, namespace: string): Steps<number> {
  let last = reader.configHistory.retentionOf(settingKey(namespace)).sinceRevision;
  for (const key of keysWithHistory(reader, settingKey(namespace))) {
    last = Math.max(last, reader.configHistory.versions(key).at(-1)?.modRevision ?? 0);
    yield 1;
  }
  return last;
}
