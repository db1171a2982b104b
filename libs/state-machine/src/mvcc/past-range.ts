import type { ColdRecord } from './cold-record.js';
import type { Key } from '../ids.js';
import { contains, type KeyRange } from './key-range.js';
import { versionsIn, type Slot } from './revision-log.js';
import type { PastRangeResult, RangeQuery } from '../state-machine-api.js';
import type { StoredRecord } from './stored-record.js';
import type { VersionStore } from './version-store.js';

/**
 * What a range held at an older revision: what it holds now, but for the keys that were written since. The cost grows with
 * these and with the answer, not with the range: whoever pages through a large one asks for the same revision each time.
 * @param since what was written after the revision
 */
export function pastRange(
  versions: VersionStore,
  since: readonly Slot[],
  { range, limit, keysOnly, revision }: RangeQuery & { readonly revision: number },
): PastRangeResult {
  const changed = changedKeys(since, range);
  const restored: (StoredRecord | ColdRecord)[] = [];
  let changedLiveCount = 0;
  for (const key of changed) {
    if (versions.current(key) !== null) changedLiveCount += 1;
    const record = versions.recordAt(key, revision);
    if (record !== null) restored.push(record);
  }
  const count = versions.liveCount(range) - changedLiveCount + restored.length;
  const wantedCount = limit === 0 ? count : Math.min(limit, count);
  // More than are wanted, because the changed ones among them do not count.
  const unchanged = versions.liveKeys(range, wantedCount + changedLiveCount).filter((key) => !changed.has(key));
  const found = [...unchanged.flatMap((key) => versions.current(key) ?? []), ...restored.sort(byKey)];
  // Two lists in order, which sorting merges in one go.
  const records = found.sort(byKey).slice(0, wantedCount);
  return {
    records: keysOnly ? records.map((record) => record.withoutValue()) : records,
    count,
    more: count > records.length,
  };
}

function changedKeys(since: readonly Slot[], range: KeyRange): ReadonlySet<Key> {
  const changed = new Set<Key>();
  for (const slot of since) for (const { key } of versionsIn(slot)) if (contains(range, key)) changed.add(key);
  return changed;
}

const byKey = (one: { readonly key: Key }, other: { readonly key: Key }): number => (one.key < other.key ? -1 : 1);
