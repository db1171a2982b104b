/**
 * Must be a power of two. With a million keys, a shard has 62,500 and rehashes in 2 to 3 ms. More shards slow down
 * every lookup.
 */
const SHARD_COUNT = 16;
const HASH_FACTOR = 0x01000193;
/** About this many characters of a long key are hashed to choose its shard. */
const SAMPLED_CHARACTERS = 8;

/**
 * A sharded map for many keys. A `Map` rehashes all its entries at once when it grows, which takes 100 ms or more for a
 * million. The shards are small and grow at different times.
 *
 * The last lookup is cached, because callers read a key, often several times, before they change it.
 */
export class KeyMap<Text extends string, Value> {
  /** Created on first use, because every entry that is applied in steps makes several of these maps. */
  readonly #shards: Map<Text, Value>[] = [];
  #lastKey: Text | null = null;
  #lastShard = new Map<Text, Value>();
  #lastValue: Value | undefined = undefined;

  get isEmpty(): boolean {
    return this.#shards.every((shard) => shard.size === 0);
  }

  get(key: Text): Value | undefined {
    if (key !== this.#lastKey) this.#seek(key);
    return this.#lastValue;
  }

  set(key: Text, value: Value): void {
    if (key !== this.#lastKey) this.#seek(key);
    this.#lastShard.set(key, value);
    this.#lastValue = value;
  }

  delete(key: Text): boolean {
    if (key !== this.#lastKey) this.#seek(key);
    this.#lastValue = undefined;
    return this.#lastShard.delete(key);
  }

  #seek(key: Text): void {
    this.#lastKey = key;
    this.#lastShard = this.#shards[shardIndex(key)] ??= new Map();
    this.#lastValue = this.#lastShard.get(key);
  }
}

/** FNV-1a over characters sampled from the whole key, because keys often share a prefix or a suffix. */
function shardIndex(text: string): number {
  const step = 1 + Math.floor(text.length / SAMPLED_CHARACTERS);
  let hash = text.length;
  for (let index = text.length - 1; index >= 0; index -= step) {
    hash = Math.imul(hash ^ text.charCodeAt(index), HASH_FACTOR);
  }
  return (hash ^ (hash >>> 16)) & (SHARD_COUNT - 1);
}
