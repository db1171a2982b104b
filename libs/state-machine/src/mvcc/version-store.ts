import type { Key, Revision } from '../ids.js';
import type { ColdRecord } from './cold-record.js';
import { KeyHistory, isRecord, isTombstone, type KeyVersion } from './key-history.js';
import type { KeyIndex } from './key-index.js';
import type { KeyRange } from './key-range.js';
import type { KeyMap } from './key-map.js';
import type { RetainedSize } from './retained-size.js';
import type { StoredRecord } from './stored-record.js';

type VersionStoreContent = {
  readonly entries: KeyMap<Key, StoredRecord | KeyHistory>;
  /** Keys that exist. */
  readonly live: KeyIndex;
  readonly retained: RetainedSize;
};

const NOTHING: readonly KeyVersion[] = [];

/**
 * All versions of all keys. To save memory, a key with a single version maps directly to its record. A `KeyHistory`
 * replaces the record when a second version is added, until compaction leaves only one again.
 */
export class VersionStore {
  readonly retained: RetainedSize;
  readonly #entries: KeyMap<Key, StoredRecord | KeyHistory>;
  readonly #live: KeyIndex;

  /** Takes ownership of `content`. */
  constructor(content: VersionStoreContent) {
    this.#entries = content.entries;
    this.#live = content.live;
    this.retained = content.retained;
  }

  /**
   * Returns a read-only view that stays at `revision`, the current one, until `thaw`. Nothing may be dropped or evicted
   * meanwhile.
   */
  freeze(revision: Revision): VersionStore {
    return new FrozenVersionStore(
      { entries: this.#entries, live: this.#live.freeze(), retained: this.retained },
      revision,
    );
  }

  thaw(): void {
    this.#live.thaw();
  }

  current(key: Key): StoredRecord | null {
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    if (!(entry instanceof KeyHistory)) return entry;
    const { newest } = entry;
    return isRecord(newest) ? newest : null;
  }

  /** Makes `version` the newest of its key. `previous` must be the result of `current` for that key. */
  append(version: KeyVersion, previous: StoredRecord | null): void {
    const { key } = version;
    this.retained.add(version);
    if (previous === null) this.#live.add(key);
    const entry = this.#entries.get(key);
    if (entry instanceof KeyHistory) entry.append(version);
    else if (entry !== undefined) this.#entries.set(key, new KeyHistory([entry, version]));
    else if (isRecord(version)) this.#entries.set(key, version);
    if (!isRecord(version)) this.#live.delete(key);
  }

  /** The record that was current at `revision`, which must not be below the compacted one. */
  recordAt(key: Key, revision: number): StoredRecord | ColdRecord | null {
    const entry = this.#entries.get(key);
    if (entry === undefined) return null;
    if (!(entry instanceof KeyHistory)) return entry.modRevision <= revision ? entry : null;
    const version = entry.versionAt(revision);
    return version === null || isTombstone(version) ? null : version;
  }

  /** Versions of a key that can be seen at `compactRevision` or later, oldest first. */
  history(key: Key, compactRevision: Revision): readonly KeyVersion[] {
    const entry = this.#entries.get(key);
    if (entry === undefined) return [];
    return entry instanceof KeyHistory ? entry.visibleFrom(compactRevision) : [entry];
  }

  liveCount(range: KeyRange): number {
    return this.#live.count(range);
  }

  liveKeys(range: KeyRange, limit: number): Key[] {
    return this.#live.keys(range, limit);
  }

  /** Whether the version is still in the store, that is, has not been dropped. */
  holds(version: KeyVersion): boolean {
    const entry = this.#entries.get(version.key);
    return entry instanceof KeyHistory ? entry.holds(version) : entry === version;
  }

  /** Whether this is the only stored version of its key. */
  isOnly(version: KeyVersion): boolean {
    return this.#entries.get(version.key) === version;
  }

  oldest(key: Key): KeyVersion | null {
    const entry = this.#entries.get(key);
    return entry instanceof KeyHistory ? entry.oldest : (entry ?? null);
  }

  /** Removes and returns versions of the key that compaction made unreadable. See `KeyHistory.dropBefore`. */
  dropBefore(key: Key, compactRevision: Revision, limit: number): readonly KeyVersion[] {
    const entry = this.#entries.get(key);
    if (!(entry instanceof KeyHistory)) return NOTHING;
    const dropped = entry.dropBefore(compactRevision, limit);
    for (const version of dropped) this.retained.remove(version);
    if (entry.length === 0) this.#entries.delete(key);
    else if (entry.length === 1 && isRecord(entry.newest)) this.#entries.set(key, entry.newest);
    return dropped;
  }
}

class FrozenVersionStore extends VersionStore {
  constructor(
    content: VersionStoreContent,
    private readonly revision: Revision,
  ) {
    super(content);
  }

  override current(key: Key): StoredRecord | null {
    const record = this.recordAt(key, this.revision);
    return record !== null && isRecord(record) ? record : null;
  }

  override history(key: Key, compactRevision: Revision): readonly KeyVersion[] {
    return super.history(key, compactRevision).filter(({ modRevision }) => modRevision <= this.revision);
  }
}
