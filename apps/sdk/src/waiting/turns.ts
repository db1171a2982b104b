/** Lets callers take turns by key, in order of arrival. */
export class Turns {
  readonly #last = new Map<string, Promise<void>>();

  /** Waits for the earlier callers with any of these keys. Returns the function that ends the turn. */
  async take(keys: readonly string[]): Promise<() => void> {
    const earlier = keys.flatMap((key) => this.#last.get(key) ?? []);
    const { promise: turn, resolve: end } = Promise.withResolvers<void>();
    for (const key of keys) this.#last.set(key, turn);
    await Promise.all(earlier);
    return () => {
      for (const key of keys) if (this.#last.get(key) === turn) this.#last.delete(key);
      end();
    };
  }
}
