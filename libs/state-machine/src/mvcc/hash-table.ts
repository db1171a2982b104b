const MIN_CAPACITY = 16;
/** At most half of the slots are taken, so chance makes a search this long about once in 2^64. */
const MAX_PROBES = 64;
const FREE_SLOT = 0;
const NO_ENTRY = -1;

/**
 * A map that finds a key without reading any other. A `Map` reads every key in a bucket to compare it, and among a
 * million keys each of those is a cache miss. Both take 28 bytes for each entry that they have room for.
 */
export class HashTable<Text extends string, Value> {
  /** Probed quadratically. The bits of `#mask` hold an entry's number plus one, and the others are those of its hash. */
  #slots = new Int32Array(0);
  #mask = 0;
  #hashes = new Int32Array(0);
  /** Each entry's key, then its value. A deleted entry has neither, but keeps its slot until the next rebuild. */
  #pairs: (Text | Value | undefined)[] = [];
  #entryCount = 0;
  #size = 0;
  #isLopsided = false;
  /** The last search, because a key is usually read before it is written. */
  #key: Text | null = null;
  #hash = 0;
  #entry = NO_ENTRY;

  constructor(entries: Iterable<readonly [Text, Value]>) {
    this.#rebuild(MIN_CAPACITY);
    for (const [key, value] of entries) this.set(key, value);
  }

  get size(): number {
    return this.#size;
  }

  /** Whether a search met too many colliding keys. The hash has no secret seed, so a client can choose such keys. */
  get isLopsided(): boolean {
    return this.#isLopsided;
  }

  get(key: Text): Value | undefined {
    this.#seek(key);
    // Odd indexes hold values.
    return this.#entry === NO_ENTRY ? undefined : (this.#pairs[2 * this.#entry + 1] as Value | undefined);
  }

  set(key: Text, value: Value): void {
    if (key !== this.#key) this.#seek(key);
    if (this.#entry === NO_ENTRY) {
      const capacity = this.#hashes.length;
      if (this.#entryCount === capacity) this.#rebuild(2 * this.#size > capacity ? 2 * capacity : capacity);
      this.#entry = this.#addEntry(this.#hash);
    }
    if (this.#pairs[2 * this.#entry] === undefined) {
      this.#pairs[2 * this.#entry] = key;
      this.#size += 1;
    }
    this.#pairs[2 * this.#entry + 1] = value;
  }

  delete(key: Text): boolean {
    if (key !== this.#key) this.#seek(key);
    if (this.#entry === NO_ENTRY || this.#pairs[2 * this.#entry] === undefined) return false;
    this.#pairs[2 * this.#entry] = undefined;
    this.#pairs[2 * this.#entry + 1] = undefined;
    this.#size -= 1;
    const capacity = this.#hashes.length;
    if (capacity > MIN_CAPACITY && 4 * this.#size < capacity) this.#rebuild(capacity / 2);
    return true;
  }

  *[Symbol.iterator](): IterableIterator<[Text, Value]> {
    for (let index = 0; index < 2 * this.#entryCount; index += 2) {
      // Even indexes hold keys.
      if (this.#pairs[index] !== undefined) yield [this.#pairs[index] as Text, this.#pairs[index + 1] as Value];
    }
  }

  /** Finds the key's entry, or else a deleted one with its hash, so that a key that comes and goes takes only one. */
  #seek(key: Text): void {
    const hash = hashOf(key);
    const mask = this.#mask;
    this.#key = key;
    this.#hash = hash;
    this.#entry = NO_ENTRY;
    for (let index = hash & mask, probes = 1; ; index = (index + probes) & mask, probes += 1) {
      const slot = this.#slots[index] ?? FREE_SLOT;
      if (slot === FREE_SLOT) return;
      if (probes === MAX_PROBES) this.#isLopsided = true;
      if (((slot ^ hash) & ~mask) !== 0) continue;
      const entry = (slot & mask) - 1;
      const found = this.#pairs[2 * entry];
      if (found === undefined ? this.#hashes[entry] !== hash : found !== key) continue;
      this.#entry = entry;
      if (found !== undefined) return;
    }
  }

  #addEntry(hash: number): number {
    const entry = this.#entryCount;
    const mask = this.#mask;
    let index = hash & mask;
    for (let probes = 1; this.#slots[index] !== FREE_SLOT; probes += 1) index = (index + probes) & mask;
    this.#slots[index] = (hash & ~mask) | (entry + 1);
    this.#hashes[entry] = hash;
    this.#entryCount += 1;
    return entry;
  }

  /** @param capacity a power of two */
  #rebuild(capacity: number): void {
    const hashes = this.#hashes;
    const pairs = this.#pairs;
    const count = this.#entryCount;
    this.#slots = new Int32Array(2 * capacity);
    this.#mask = 2 * capacity - 1;
    this.#hashes = new Int32Array(capacity);
    this.#pairs = [];
    this.#pairs.length = 2 * capacity;
    this.#entryCount = 0;
    this.#key = null;
    for (let old = 0; old < count; old += 1) {
      if (pairs[2 * old] === undefined) continue;
      const entry = this.#addEntry(hashes[old] ?? 0);
      this.#pairs[2 * entry] = pairs[2 * old];
      this.#pairs[2 * entry + 1] = pairs[2 * old + 1];
    }
  }
}

/** FNV-1a, then a mix that makes the low bits depend on the high ones. */
export function hashOf(text: string): number {
  let hash = text.length;
  for (let index = 0; index < text.length; index += 1) hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  return hash ^ (hash >>> 15);
}
