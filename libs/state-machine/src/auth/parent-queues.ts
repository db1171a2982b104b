import { intersection, prefixRange, type KeyRange } from '../mvcc/key-range.js';
import type { StoredGrant } from './command-types.js';

/** Matches any prefix of a queue key's last segment, `<lease id>[.<caller>]`. */
const ENTRY_START = /^[0-9a-f]{0,16}(\.[\w-]*)?$/;

/**
 * A queue whose keys a wildcard grant covers by accident. The grant `shard/1*` covers all keys that start with
 * `locks/shard/1`. These include entries of the lock `shard` whose lease id starts with 1.
 */
export type ParentQueue = { readonly prefix: string; readonly shared: KeyRange };

export function parentQueuesOf({ resource, name }: StoredGrant): readonly ParentQueue[] {
  if (resource !== 'lock' && resource !== 'election') return [];
  const [, parent, start = ''] = /^(.+\/)([^/]+)\*$/s.exec(name) ?? [];
  if (parent === undefined || !ENTRY_START.test(start)) return [];
  const prefix = `${resource}s/${parent}`;
  return [{ prefix, shared: prefixRange(prefix + start) }];
}

/** Whether the range may include an entry of that queue, whichever keys exist. */
export function reachesQueue(range: KeyRange, { prefix, shared }: ParentQueue): boolean {
  const overlap = intersection(range, shared);
  if (overlap === null) return false;
  const { start, end } = overlap;
  // Every key in the range has the range's common prefix, so that must be a valid start of a queue key.
  for (let length = prefix.length + 1; length <= start.length; length += 1) {
    const limit = prefixRange(start.slice(0, length)).end;
    if (limit !== null && (end === null || end > limit)) break;
    if (!ENTRY_START.test(start.slice(prefix.length, length))) return false;
  }
  return true;
}
