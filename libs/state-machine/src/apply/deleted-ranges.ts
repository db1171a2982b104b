import { intersection, type KeyRange } from '../mvcc/key-range.js';

type DeletedRange = { readonly range: KeyRange; readonly count: number };

/** Tracks the ranges that a transaction deletes, and counts the deleted keys within any range. */
export class DeletedRanges {
  /** Disjoint, so no key is counted twice, and a read partly overlaps at most two of them. */
  #deleted: DeletedRange[] = [];

  /** @param liveCount counts the keys in a range, in the state before the transaction */
  constructor(private readonly liveCount: (range: KeyRange) => number) {}

  add(added: KeyRange): void {
    let range = added;
    const others = this.#deleted.filter((other) => {
      if (intersection(other.range, added) === null) return true;
      range = union(range, other.range);
      return false;
    });
    this.#deleted = [...others, { range, count: this.liveCount(range) }];
  }

  countIn(range: KeyRange): number {
    let sum = 0;
    for (const deleted of this.#deleted) {
      const shared = intersection(deleted.range, range);
      if (shared === null) continue;
      const isWhole = shared.start === deleted.range.start && shared.end === deleted.range.end;
      sum += isWhole ? deleted.count : this.liveCount(shared);
    }
    return sum;
  }
}

/** The union of two overlapping ranges. */
const union = (first: KeyRange, second: KeyRange): KeyRange => ({
  start: first.start < second.start ? first.start : second.start,
  end: first.end === null || second.end === null ? null : first.end > second.end ? first.end : second.end,
});
