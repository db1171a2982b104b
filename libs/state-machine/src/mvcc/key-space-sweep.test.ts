import { describe, expect, it } from 'vitest';
import { key } from '../ids.js';
import { emptyContent } from './key-space-content.js';
import { KeySpace } from './key-space.js';

/** One revision that writes these keys. */
function commit(space: KeySpace, names: readonly string[], content = new Uint8Array(0)): void {
  for (const name of names) space.put(key(name), { content, leaseId: null }, 0);
  space.commit(0);
}

const names = (count: number, prefix = 'k'): string[] => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

/** Has this many versions to free, and no debt from writing them. */
function compacted(keyCount: number, versionsEach: number): KeySpace {
  const space = KeySpace.empty();
  for (let count = 0; count <= versionsEach; count += 1) commit(space, names(keyCount));
  space.sweep();
  space.compact(space.revision);
  return space;
}

function freedBy(space: KeySpace, step: () => unknown = () => space.sweep()): number {
  const before = space.freedVersionCount;
  step();
  return space.freedVersionCount - before;
}

describe('the sweep after an entry', () => {
  it('frees 64 versions, and two more for each that the entry has written', () => {
    const space = compacted(500, 1);
    expect([freedBy(space), space.isSwept]).toEqual([64, false]);
    commit(space, names(10, 'new'));
    expect([freedBy(space), freedBy(space)]).toEqual([84, 64]);
  });

  it('frees at most 4,096, and the rest of its due after the next entry', () => {
    const space = compacted(4_500, 1);
    commit(space, names(2_100, 'new'));
    expect([freedBy(space), freedBy(space), freedBy(space)]).toEqual([4_096, 64 + 168, 64]);
  });

  it('keeps to its budget across revisions, and is not done before the compacted one', () => {
    const space = KeySpace.empty();
    for (const keys of [names(10), names(100, 'more'), [...names(10), ...names(100, 'more')]]) commit(space, keys);
    space.sweep();
    space.compact(space.revision);
    expect([freedBy(space), freedBy(space), space.isSwept]).toEqual([64, 46, false]);
  });

  it('frees a long history of one key in parts too', () => {
    const space = compacted(1, 4_500);
    expect([freedBy(space), freedBy(space)]).toEqual([4_096, 404]);
  });

  it('frees two versions of each further key that it has reached by then', () => {
    expect(freedBy(compacted(2, 4_100))).toBe(4_096 + 2);
  });

  it('frees what a restored checkpoint had left to free, within the same budget', () => {
    const content = emptyContent(Infinity);
    const before = new KeySpace(content);
    for (const _ of [1, 2, 3]) commit(before, names(50));
    while (content.log.oldestRevision <= before.revision) content.log.dropOldest(Infinity);
    const at = before.revision;
    const unswept = [...names(50), 'has nothing to free', 'neither'].map(key);
    const space = new KeySpace({ ...content, revision: at, compactRevision: at, readableFrom: at, unswept });
    expect([freedBy(space), space.isSwept, freedBy(space), space.isSwept]).toEqual([62, false, 38, true]);
  });

  it('copies the values that stay out of their entry, but not one that is superseded', () => {
    const [space, entry] = [KeySpace.empty(), new Uint8Array(200)];
    commit(space, ['only', 'rewritten', 'superseded'], entry);
    commit(space, ['rewritten'], entry);
    space.compact(space.revision);
    const records = ['only', 'rewritten', 'superseded'].map((name) => space.get(key(name)));
    commit(space, ['superseded']);
    space.sweep();
    expect(records.map((record) => record?.content === entry)).toEqual([false, false, true]);
    commit(space, ['only'], entry);
    space.compact(space.revision);
    space.sweep();
    expect(space.get(key('only'))?.content).not.toBe(entry);
  });
});

it('copies a new value of a key out of a large entry, whatever old values the entry keeps', () => {
  const [space, kept, entry] = [KeySpace.empty(), new Uint8Array(2_000), new Uint8Array(10_000)];
  commit(space, ['kept', 'changed'], kept);
  space.entryApplied(kept);
  const value = entry.subarray(0, 200);
  commit(space, ['kept'], kept);
  commit(space, ['changed'], value);
  space.entryApplied(entry);
  expect(space.get(key('changed'))?.content).not.toBe(value);
});

it('a sweep outside an entry has the largest size, and says whether there was work', () => {
  const space = compacted(4_200, 1);
  expect(freedBy(space, () => expect(space.reclaim()).toBe(true))).toBe(4_096);
  while (space.reclaim());
  expect([space.isSwept, space.freedVersionCount, space.retained.versionCount]).toEqual([true, 4_200, 4_200]);
});

describe('a checkpoint', () => {
  it('gets a version that outlives its revision, and none that is freed', () => {
    const space = KeySpace.empty();
    commit(space, ['only', 'rewritten', 'superseded later']);
    commit(space, ['rewritten']);
    space.compact(space.revision);
    commit(space, ['superseded later']);
    space.sweep();
    const versions = [...space.takeChanges().read().compacted].map((each) => `${each.key} ${each.modRevision}`);
    expect(versions).toEqual(['only 2', 'superseded later 2', 'rewritten 3']);
  });

  it('deletes the rows of saved versions that are freed', () => {
    const space = compacted(1, 1);
    commit(space, ['k0']);
    space.takeChanges().read();
    expect(space.hasObsoleteRows).toBe(false);
    space.sweep();
    expect(space.hasObsoleteRows).toBe(true);
  });

  it('lets old values leave memory, at least 1,024 after each entry', () => {
    const space = KeySpace.empty(0);
    for (const _ of [1, 2]) commit(space, names(1_100), new Uint8Array(100));
    space.sweep();
    expect(space.isSwept).toBe(true);
    space.takeChanges().read();
    space.changesSaved();
    expect([space.isSwept, space.hotHistory.hotBytes]).toEqual([false, 110_000]);
    for (const _ of [1, 2]) space.sweep();
    expect(space.hotHistory.hotBytes).toBe(100 * (2_200 - 2 * 1_024));
    expect([space.evictHistory(), space.hotHistory.hotBytes, space.isSwept]).toEqual([false, 0, true]);
  });
});
