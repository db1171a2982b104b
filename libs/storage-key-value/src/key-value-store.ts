type Awaitable<Value> = Value | PromiseLike<Value>;

export type KeyValuePair = { readonly key: Uint8Array; readonly value: Uint8Array };

/** A key to set, or to delete if `value` is null. */
export type KeyValueChange = { readonly key: Buffer; readonly value: Buffer | null };

/** Holds if the key has exactly this value or, if `value` is null, does not exist. */
export type KeyValueCondition = { readonly key: Buffer; readonly value: Buffer | null };

/** The keys from `start` up to but excluding `end`, at most `limit` of them. */
export type KeyValueRange = { readonly start: Buffer; readonly end: Buffer; readonly limit: number };

/**
 * An ordered, atomic, durable key-value store that holds the data of one node and nothing else. Every method may be
 * synchronous or asynchronous, and may throw any error. Writes never overlap each other, but reads may overlap a write.
 * A read sees every write that has returned, from any process, and no write that could still be lost.
 */
export interface KeyValueStore {
  /** Called before the first use. After any failure, the store is closed and opened again. */
  open?(): Awaitable<unknown>;
  /** Returns the value of each key, in the same order; null or undefined for a key that does not exist. */
  get(keys: readonly Buffer[]): Awaitable<readonly (Uint8Array | null | undefined)[]>;
  /** Returns the pairs of the range in ascending bytewise key order. The caller may stop early. */
  scan(range: KeyValueRange): Awaitable<Iterable<KeyValuePair> | AsyncIterable<KeyValuePair>>;
  /**
   * In one atomic step, checks the condition and makes all the changes. Each key occurs once.
   * @returns true once the changes would survive a power failure; false, with nothing changed, if the condition fails
   */
  write(changes: readonly KeyValueChange[], condition: KeyValueCondition): Awaitable<boolean>;
  /** Called once for each `open` that succeeded, when no other call is in flight. */
  close?(): Awaitable<unknown>;
}
