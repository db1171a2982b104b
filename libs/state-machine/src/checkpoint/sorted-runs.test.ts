import { describe, expect, it } from 'vitest';
import { SortedRuns } from './sorted-runs.js';

const MANY = 50_000;
/** Coprime with the counts, so that stepping by it gives a permutation. */
const STEP = 12_347;
/** Sizes around one run, and several runs with and without a partial last one. */
const COUNTS = [0, 1, 2_047, 2_048, 2_049, 8 * 2_048, MANY];
const numbered = (number: number): string => `key/${String(number).padStart(6, '0')}`;

describe('sorted runs', () => {
  it.each(COUNTS)('yield %i strings in sorted order, whatever the input order', (count) => {
    const runs = new SortedRuns<string>();
    for (let index = 0; index < count; index += 1) runs.add(numbered((index * STEP) % count));
    expect([...runs.inOrder()]).toEqual(Array.from({ length: count }, (_, index) => numbered(index)));
  });

  it('yield ascending or descending input in sorted order', () => {
    const expected = Array.from({ length: MANY }, (_, index) => numbered(index));
    for (const texts of [expected, expected.toReversed()]) {
      const runs = new SortedRuns<string>();
      for (const text of texts) runs.add(text);
      expect([...runs.inOrder()]).toEqual(expected);
    }
  });
});
