import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { collectWholeHeap } from '../../../../test/support/heap.js';
import { key, revision } from '../ids.js';
import { KeyHistory, isTombstone, type KeyVersion } from './key-history.js';
import { StoredRecord } from './stored-record.js';

const SEED = 20_261_123;
const HISTORIES = 300;
const MAX_VERSIONS = 40;
/** The most revisions by which one compaction advances. Large enough to pass many versions at once. */
const MAX_ADVANCE = 60;
const KEY = key('a');

const record = (modRevision: number): KeyVersion =>
  new StoredRecord({
    key: KEY,
    content: new Uint8Array(0),
    createRevision: revision(modRevision),
    modRevision: revision(modRevision),
    version: 1,
    leaseId: null,
    updatedAtMs: 0,
  });

const tombstone = (modRevision: number): KeyVersion => ({
  key: KEY,
  content: null,
  modRevision: revision(modRevision),
  updatedAtMs: 0,
});

/** What is visible at `compactRevision` or later, by looking at each version. */
function visible(versions: readonly KeyVersion[], compactRevision: number): KeyVersion[] {
  const current = versions.filter(({ modRevision }) => modRevision <= compactRevision).at(-1);
  return versions.filter(
    (version) => version.modRevision > compactRevision || (version === current && !isTombstone(version)),
  );
}

const arbitraryHistory = fc
  .array(fc.record({ gap: fc.integer({ min: 1, max: 5 }), isDeletion: fc.boolean() }), {
    minLength: 1,
    maxLength: MAX_VERSIONS,
    size: 'max',
  })
  .map((steps) => {
    let modRevision = 0;
    return steps.map(({ gap, isDeletion }) => {
      modRevision += gap;
      return isDeletion ? tombstone(modRevision) : record(modRevision);
    });
  });
const arbitraryAdvances = fc.array(fc.nat({ max: MAX_ADVANCE }), {
  minLength: 1,
  maxLength: MAX_VERSIONS,
  size: 'max',
});

describe('history of a key', () => {
  it('drops exactly what cannot be seen any more, however far compaction has come since the last time', async () => {
    await fc.assert(
      fc.property(arbitraryHistory, arbitraryAdvances, (versions, advances) => {
        const history = new KeyHistory([...versions]);
        let left: readonly KeyVersion[] = versions;
        let compacted = 0;
        for (const advance of advances) {
          compacted += advance;
          const expected = visible(left, compacted);
          expect(history.dropBefore(revision(compacted), Infinity)).toEqual(
            left.filter((version) => !expected.includes(version)),
          );
          expect(versions.filter((version) => history.holds(version))).toEqual(expected);
          expect(history.length).toBe(expected.length);
          if (expected.length === 0) return;
          left = expected;
        }
      }),
      { seed: SEED, numRuns: HISTORIES },
    );
  });

  it('lets a dropped version be collected while most of the history remains', async () => {
    const history = new KeyHistory([1, 2, 3, 4, 5, 6, 7].map(record));
    const dropped = history.dropBefore(revision(3), Infinity).map((version) => new WeakRef(version));
    // A new WeakRef keeps its target until the end of the turn.
    await setImmediate();
    collectWholeHeap();
    expect(dropped.map((version) => version.deref())).toEqual([undefined, undefined]);
    expect(history.length).toBe(5);
  });

  it('drops versions in bounded batches, and never leaves a tombstone as the oldest version', async () => {
    // Two deletions never follow one another.
    const histories = arbitraryHistory.map((versions) =>
      versions.map((version, index) =>
        index % 3 === 2 ? tombstone(version.modRevision) : record(version.modRevision),
      ),
    );
    await fc.assert(
      fc.property(histories, fc.integer({ min: 1, max: 5 }), fc.nat(), (versions, limit, advance) => {
        const history = new KeyHistory([...versions]);
        const compacted = revision(advance % (1 + history.newest.modRevision));
        const expected = visible(versions, compacted);
        const droppedInAll: KeyVersion[] = [];
        for (;;) {
          const dropped = history.dropBefore(compacted, limit);
          droppedInAll.push(...dropped);
          if (dropped.length === 0) break;
          expect(dropped.length).toBeLessThanOrEqual(limit + 1);
          if (history.length > 0) expect(isTombstone(history.oldest)).toBe(false);
        }
        expect([...droppedInAll, ...expected]).toEqual(versions);
        expect(history.length).toBe(expected.length);
      }),
      { seed: SEED, numRuns: HISTORIES },
    );
  });
});
