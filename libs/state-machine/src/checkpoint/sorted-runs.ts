import { at } from '../at.js';

const RUN_LENGTH = 2_048;

/** A sorted run during the merge. `head` is its smallest remaining string, and `next` the index after it. */
type OpenRun<Text> = { readonly texts: readonly Text[]; head: Text; next: number };

/**
 * An incremental merge sort for many strings, in which no call blocks for long. Strings are sorted in short runs as
 * they are added, and the runs are merged lazily. A `KeyIndex` fills three times faster from sorted keys.
 */
export class SortedRuns<Text extends string> {
  readonly #runs: Text[][] = [];
  #open: Text[] = [];

  add(text: Text): void {
    this.#open.push(text);
    if (this.#open.length === RUN_LENGTH) this.#closeRun();
  }

  *inOrder(): IterableIterator<Text> {
    if (this.#open.length > 0) this.#closeRun();
    // An array sorted by `head` is a valid min-heap.
    const heap = this.#runs.map((texts): OpenRun<Text> => ({ texts, head: at(texts, 0), next: 1 }));
    heap.sort((left, right) => (left.head < right.head ? -1 : 1));
    for (let first = heap[0]; first !== undefined; first = heap[0]) {
      yield first.head;
      const text = first.texts[first.next];
      if (text === undefined) {
        const last = heap.pop();
        if (last === undefined || heap.length === 0) return;
        heap[0] = last;
      } else {
        first.head = text;
        first.next += 1;
      }
      siftDown(heap);
    }
  }

  /** The default sort compares character codes, and is faster than a custom comparator. */
  #closeRun(): void {
    this.#runs.push(this.#open.sort());
    this.#open = [];
  }
}

/** Moves the root down until the array is a min-heap again. */
function siftDown<Text extends string>(heap: OpenRun<Text>[]): void {
  const sinking = at(heap, 0);
  let index = 0;
  for (let child = 1; child < heap.length; child = 2 * index + 1) {
    const right = heap[child + 1];
    if (right !== undefined && right.head < at(heap, child).head) child += 1;
    const smaller = at(heap, child);
    if (sinking.head <= smaller.head) break;
    heap[index] = smaller;
    index = child;
  }
  heap[index] = sinking;
}
