import { intersection, type KeyRange } from '../mvcc/key-range.js';

type DeletedRange = { readonly range: KeyRange; readonly count: number };

/** What the deletions of one transaction take away: how many keys of any range. */
export class DeletedRanges {
  /** None overlaps another: no key counts twice, and a read cuts through two of them at most. */
  #deleted: DeletedRange[] = [];

  /** @param liveCount of keys as the transaction finds them */
  constructor(private readonly liveCount: (range: KeyRange) => number) {}

  add(added: KeyRange): void {
    let range = added;
    const others = this.#deleted.filter((other) => {
      if (intersection(other.range, added) === null) return true;
      range = hull(range, other.range);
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

/** Of two ranges that overlap. */
const hull = (first: KeyRange, second: KeyRange): KeyRange => ({
  start: first.start < second.start ? first.start : second.start,
  end: first.end === null || second.end === null ? null : first.end > second.end ? first.end : second.end,
});
