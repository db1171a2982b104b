/** The events of a watch, for `for await`. Leaving the loop, aborting the signal, or closing the client ends it. */
export interface WatchStream<Item> extends AsyncIterableIterator<Item>, AsyncDisposable {
  /**
   * Resolves when the watch is in place: whatever any client writes afterwards will be seen. This client's own writes
   * wait for it by themselves. Rejects when the watch is refused, as with TOO_MANY; a compaction is reported by the loop only.
   */
  readonly opened: Promise<void>;
  next(): Promise<IteratorResult<Item, undefined>>;
  return(): Promise<IteratorResult<Item, undefined>>;
}

/**
 * The source of a stream's items. It delivers parts in batches, and each part becomes an item when the reader asks for
 * it.
 */
export type WatchSource<Part, Item> = {
  /**
   * Returns the next parts, or null once the source has ended or was stopped. Not called again before it has settled.
   */
  readonly pull: () => Promise<readonly Part[] | null>;
  /** Turns a part into an item, or into null to skip it. An error ends the stream, after the items before it. */
  readonly itemOf: (part: Part) => Item | null;
  readonly stop: () => void;
  readonly opened: () => Promise<void>;
};

export function streamFrom<Part, Item>(source: WatchSource<Part, Item>): WatchStream<Item> {
  return new PartStream(source);
}

type Result<Item> = IteratorResult<Item, undefined>;

const NO_PARTS: readonly never[] = [];

/**
 * A stream whose calls of `next` settle in order. Whatever a pending call refers to survives garbage collections, which
 * have to copy it, and there may be a thousand watches. So a pending call holds little more than the promise of its
 * pull, and a batch is released once its last part has been read.
 */
class PartStream<Part, Item> implements WatchStream<Item> {
  #parts: readonly Part[] = NO_PARTS;
  #nextPart = 0;
  #isOver = false;
  #unanswered = 0;
  #lastAnswer: Promise<unknown> = Promise.resolve();

  constructor(private readonly source: WatchSource<Part, Item>) {}

  get opened(): Promise<void> {
    const opened = this.source.opened();
    // The loop throws the same error, so a caller need not await this.
    opened.catch(() => undefined);
    return opened;
  }

  next(): Promise<Result<Item>> {
    this.#unanswered += 1;
    const answer =
      this.#unanswered === 1 ? Promise.resolve(this.#answer()) : this.#lastAnswer.then(this.#answer, this.#answer);
    this.#lastAnswer = answer;
    return answer;
  }

  return(): Promise<Result<Item>> {
    this.#stop();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  /** Serves the oldest pending call of `next`, from the parts in hand or from the next pull. */
  readonly #answer = (): Result<Item> | Promise<Result<Item>> =>
    this.#settle() ?? this.source.pull().then(this.#pulled, this.#failed);

  readonly #pulled = (parts: readonly Part[] | null): Result<Item> | Promise<Result<Item>> => {
    this.#take(parts);
    return this.#settle() ?? this.#pullUntilSettled();
  };

  /**
   * Pulls until there is a result. It loops instead of chaining promises, because there may be nothing for the reader
   * for days.
   */
  async #pullUntilSettled(): Promise<Result<Item>> {
    for (;;) {
      this.#take(await this.source.pull().catch(this.#failed));
      const result = this.#settle();
      if (result !== null) return result;
    }
  }

  #take(parts: readonly Part[] | null): void {
    if (parts === null) this.#isOver = true;
    else this.#parts = parts;
  }

  /** The result for the oldest pending call, or null if there is none yet. */
  #settle(): Result<Item> | Promise<never> | null {
    try {
      const result = this.#resultAtHand();
      if (result !== null) this.#unanswered -= 1;
      return result;
    } catch (error) {
      return this.#failed(error);
    }
  }

  readonly #failed = (error: unknown): Promise<never> => {
    this.#unanswered -= 1;
    this.#stop();
    return Promise.reject(error);
  };

  #resultAtHand(): Result<Item> | null {
    while (!this.#isOver) {
      const part = this.#parts[this.#nextPart];
      if (part === undefined) return null;
      this.#nextPart += 1;
      if (this.#nextPart === this.#parts.length) this.#letGo();
      const value = this.source.itemOf(part);
      if (value !== null) return { done: false, value };
    }
    return { done: true, value: undefined };
  }

  #stop(): void {
    this.#isOver = true;
    this.#letGo();
    this.source.stop();
  }

  #letGo(): void {
    this.#parts = NO_PARTS;
    this.#nextPart = 0;
  }
}
