type Placed = {
  readonly operation: { readonly invokedAtMs: number };
  /** The time by which the operation must have taken effect; Infinity if it need not take effect at all. */
  readonly endsAtMs: number;
};

/**
 * The invocation and end events of all operations in time order, as a doubly linked list from which an operation can be
 * lifted (unlinked) and put back. Of n operations, number i has the invocation event i and the end event i + n.
 */
export class EventLine {
  readonly #count: number;
  readonly #head: number;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #hasEnd: readonly boolean[];

  constructor(operations: readonly Placed[]) {
    this.#count = operations.length;
    this.#head = 2 * this.#count;
    this.#next = new Int32Array(2 * this.#count + 1).fill(this.#head);
    this.#previous = new Int32Array(2 * this.#count + 1).fill(this.#head);
    this.#hasEnd = operations.map(mustTakeEffect);
    const events = operations.flatMap(({ operation, endsAtMs }, position) => [
      { atMs: operation.invokedAtMs, event: position },
      ...(endsAtMs === Infinity ? [] : [{ atMs: endsAtMs, event: position + this.#count }]),
    ]);
    // At equal times, invocations sort before ends, so that the operations count as concurrent.
    events.sort((one, other) => one.atMs - other.atMs || one.event - other.event);
    let last = this.#head;
    for (const { event } of events) {
      this.#link(last, event);
      last = event;
    }
    this.#link(last, this.#head);
  }

  first(): number {
    return this.after(this.#head);
  }

  after(event: number): number {
    return this.#next[event] ?? this.#head;
  }

  /** Whether this is the end of an operation or of the list. No operation invoked later can be linearized next. */
  isEnd(event: number): boolean {
    return event >= this.#count;
  }

  /** Unlinks an operation. Its invocation keeps its `next` pointer, so the caller can lift while iterating. */
  lift(position: number): void {
    // Unlink the end first, or the invocation could be left pointing to its own unlinked end.
    if (this.#hasEnd[position] === true) this.#remove(position + this.#count);
    this.#remove(position);
  }

  /** Undoes `lift`. Operations must be put back in reverse order. */
  putBack(position: number): void {
    this.#insert(position);
    if (this.#hasEnd[position] === true) this.#insert(position + this.#count);
  }

  #remove(event: number): void {
    this.#link(this.#before(event), this.after(event));
  }

  /** A removed event still knows its neighbours. */
  #insert(event: number): void {
    this.#next[this.#before(event)] = event;
    this.#previous[this.after(event)] = event;
  }

  #before(event: number): number {
    return this.#previous[event] ?? this.#head;
  }

  #link(one: number, other: number): void {
    this.#next[one] = other;
    this.#previous[other] = one;
  }
}

export const mustTakeEffect = ({ endsAtMs }: { readonly endsAtMs: number }): boolean => endsAtMs !== Infinity;
