import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DeletedRanges } from './deleted-ranges.js';
import { contains, type KeyRange } from '../mvcc/key-range.js';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j'];
const position = fc.integer({ min: 0, max: KEYS.length });
/** Includes empty and inverted ranges. */
const anyRange: fc.Arbitrary<KeyRange> = fc.record({
  start: position.map((index) => KEYS[index] ?? 'k'),
  end: fc.option(position.map((index) => KEYS[index] ?? 'k')),
});

const keysIn = (range: KeyRange): string[] => KEYS.filter((key) => contains(range, key));

describe('keys that a transaction has deleted', () => {
  it('are counted once in any range, however the deletions overlap', async () => {
    await fc.assert(
      fc.property(fc.array(anyRange, { maxLength: 6 }), anyRange, (deletions, read) => {
        const deleted = new DeletedRanges((range) => keysIn(range).length);
        for (const range of deletions) deleted.add(range);
        const expected = keysIn(read).filter((key) => deletions.some((range) => contains(range, key)));
        expect(deleted.countIn(read)).toBe(expected.length);
      }),
    );
  });
});
