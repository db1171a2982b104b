import { key, prefixRange, revision, type Revision, type StateReader } from '@latchkey/state-machine';
import { placeKey, type QueuePlace } from './queue-place.js';

/**
 * Whether a place that is gone by now had the lock at its end. Null when the history does not tell any more.
 * @param createRevision of the place: its lease may have been in this queue several times
 */
export function hadLock(
  reader: Pick<StateReader, 'history' | 'range' | 'lockHistory'>,
  place: QueuePlace,
  createRevision: Revision,
): boolean | null {
  if (place.caller !== undefined) return reader.lockHistory.wasHeld(place.name, createRevision);
  const versions = reader.history(key(placeKey(place)));
  const first = versions.findIndex(({ record }) => record?.createRevision === createRevision);
  const end = first === -1 ? undefined : versions.slice(first).find(({ record }) => record === null);
  if (end === undefined) return null;
  const prefix = `${place.space}/${place.name}/`;
  const justBefore = { limit: 0, revision: revision(end.revision - 1), keysOnly: true };
  const queue = reader.range({ range: prefixRange(prefix), ...justBefore });
  if ('type' in queue) return null;
  // A lock `a/b` lies below `a/`, too.
  const places = queue.records.filter((record) => !record.key.slice(prefix.length).includes('/'));
  return places.every((record) => record.createRevision >= createRevision);
}
