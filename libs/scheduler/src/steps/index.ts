/**
 * Work that can be interrupted wherever it yields. A loop over cheap items yields the work of each: 1 for a record, or
 * for about a microsecond. A bare `yield` follows work of unknown cost, which should take a few milliseconds at most.
 */
export type Steps<Result = void> = Generator<number | undefined, Result, void>;

/** A step ends after this much work, or at a bare `yield`. Loops too tight to yield every item count to it themselves. */
export const WORK_PER_STEP = 1_024;
/** The work of an item that ends in a write to a socket. */
export const MESSAGE_WORK = 32;
const MAX_SORTED_AT_ONCE = 8 * WORK_PER_STEP;

/** Runs all steps without a pause. */
export function atOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Work that cannot be divided. It waits for a turn with budget left, and counts against it. */
export function* oneStep<Result>(work: () => Result): Steps<Result> {
  yield;
  return work();
}

export function* eachInSteps<Item>(items: Iterable<Item>, visit: (item: Item) => void, workEach = 1): Steps {
  for (const item of items) {
    visit(item);
    yield workEach;
  }
}

export function* mapInSteps<Item, Mapped>(items: Iterable<Item>, map: (item: Item) => Mapped): Steps<Mapped[]> {
  const mapped: Mapped[] = [];
  yield* eachInSteps(items, (item) => mapped.push(map(item)));
  return mapped;
}

/** A stable merge sort. */
export function* sortInSteps<Item extends object | string>(
  items: readonly Item[],
  compare: (one: Item, other: Item) => number,
): Steps<Item[]> {
  if (items.length <= MAX_SORTED_AT_ONCE) return items.toSorted(compare);
  const half = items.length >>> 1;
  const left = yield* sortInSteps(items.slice(0, half), compare);
  yield;
  const right = yield* sortInSteps(items.slice(half), compare);
  const sorted: Item[] = [];
  for (let leftIndex = 0, rightIndex = 0; ;) {
    const one = left[leftIndex];
    const other = right[rightIndex];
    if (one === undefined || other === undefined) return sorted.concat(left.slice(leftIndex), right.slice(rightIndex));
    if (compare(other, one) < 0) {
      sorted.push(other);
      rightIndex += 1;
    } else {
      sorted.push(one);
      leftIndex += 1;
    }
    if (sorted.length % WORK_PER_STEP === 0) yield;
  }
}

export const compareText = (one: string, other: string): number => (one < other ? -1 : 1);
