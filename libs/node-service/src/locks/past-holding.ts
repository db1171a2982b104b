import type { Steps } from '@latchkey/scheduler';
import { key, prefixRange, revision, type Revision, type StateReader } from '@latchkey/state-machine';
import { entryKey, type QueueEntryId } from './queue-entry-key.js';

/**
 * Whether a queue entry that is gone held the lock when it was removed. Null if the history no longer tells.
 * @param createRevision of the entry: its lease may have been in this queue several times
 */
export function* hadLock(
  reader: Pick<StateReader, 'history' | 'rangeSteps' | 'lockHistory'>,
  entryId: QueueEntryId,
  createRevision: Revision,
): Steps<boolean | null> {
  if (entryId.caller !== undefined) return reader.lockHistory.wasHeld(entryId.name, createRevision);
  const versions = reader.history(key(entryKey(entryId)));
  const first = versions.findIndex(({ record }) => record?.createRevision === createRevision);
  const end = first === -1 ? undefined : versions.slice(first).find(({ record }) => record === null);
  if (end === undefined) return null;
  const prefix = `${entryId.space}/${entryId.name}/`;
  const justBefore = { limit: 0, revision: revision(end.revision - 1), keysOnly: true };
  const queue = yield* reader.rangeSteps({ range: prefixRange(prefix), ...justBefore });
  if ('type' in queue) return null;
  // A lock `a/b` lies below `a/`, too.
  const entries = queue.records.filter((record) => !record.key.slice(prefix.length).includes('/'));
  return entries.every((record) => record.createRevision >= createRevision);
}
