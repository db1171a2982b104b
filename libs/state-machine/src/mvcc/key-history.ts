import { at } from '../at.js';
import type { ColdRecord } from './cold-record.js';
import { key, revision as revisionOf, type Key, type Revision } from '../ids.js';
import type { StoredRecord } from './stored-record.js';

/** A deletion, as a version of its key. */
type Tombstone = {
  readonly key: Key;
  readonly content: null;
  readonly modRevision: Revision;
  readonly updatedAtMs: number;
  /** Set if the sweep freed this version before it was handed to a checkpoint. */
  isFreed?: true;
};

export type KeyVersion = StoredRecord | ColdRecord | Tombstone;

const NOTHING: readonly KeyVersion[] = [];
/** Fills the slot of a dropped version, whose value may keep a whole log entry in memory. Never read. */
const RELEASED: Tombstone = { key: key('-'), content: null, modRevision: revisionOf(0), updatedAtMs: 0 };

export const isTombstone = (version: KeyVersion): version is Tombstone => version.content === null;

/** Whether the version is a record with its value in memory. True for every current record. */
export const isRecord = (version: KeyVersion): version is StoredRecord =>
  version.content !== null && version.content !== undefined;

/** The versions of one key, oldest first, for a key that has more than its current record. Never empty in use. */
export class KeyHistory {
  /** The first `#dropped` elements are logically removed. The array is trimmed once they make up half of it. */
  #versions: KeyVersion[];
  #dropped = 0;

  constructor(versions: KeyVersion[]) {
    this.#versions = versions;
  }

  get length(): number {
    return this.#versions.length - this.#dropped;
  }

  get newest(): KeyVersion {
    return at(this.#versions, this.#versions.length - 1);
  }

  get oldest(): KeyVersion {
    return at(this.#versions, this.#dropped);
  }

  append(version: KeyVersion): void {
    this.#versions.push(version);
  }

  /** The version that was current at `revision`; null when there was none yet, or it was dropped. */
  versionAt(revision: number): KeyVersion | null {
    const index = this.#indexAt(revision);
    return index < this.#dropped ? null : at(this.#versions, index);
  }

  holds(version: KeyVersion): boolean {
    return this.#versions[this.#dropped] === version || this.versionAt(version.modRevision) === version;
  }

  /** Replaces the version that has the same `modRevision`. */
  replace(version: KeyVersion): void {
    this.#versions[this.#indexAt(version.modRevision)] = version;
  }

  /** The versions that are visible at `compactRevision` or later. Excludes a tombstone at or before that revision. */
  visibleFrom(compactRevision: Revision): KeyVersion[] {
    return this.#versions.slice(this.#firstVisible(compactRevision));
  }

  /**
   * Removes and returns the versions that are not visible at `compactRevision` or later, oldest first. Removes at most
   * `limit`, or one more if the history would otherwise start with a tombstone.
   */
  dropBefore(compactRevision: Revision, limit: number): readonly KeyVersion[] {
    const firstVisible = this.#firstVisible(compactRevision);
    if (firstVisible === this.#dropped) return NOTHING;
    let end = Math.min(firstVisible, this.#dropped + limit);
    if (end < firstVisible && isTombstone(at(this.#versions, end))) end += 1;
    const dropped = this.#versions.slice(this.#dropped, end);
    for (let index = this.#dropped; index < end; index += 1) this.#versions[index] = RELEASED;
    this.#dropped = end;
    if (this.#dropped * 2 < this.#versions.length) return dropped;
    this.#versions = this.#versions.slice(this.#dropped);
    this.#dropped = 0;
    return dropped;
  }

  #firstVisible(compactRevision: Revision): number {
    const index = this.#indexAt(compactRevision, this.#searchBound(compactRevision));
    if (index < this.#dropped) return this.#dropped;
    return isTombstone(at(this.#versions, index)) ? index + 1 : index;
  }

  /**
   * Finds an upper bound for `#indexAt` by exponential search from the oldest version: the index of a version after
   * `revision`, or the array's length. Compaction looks for one of the oldest versions, and a binary search of the
   * whole history would touch many that are no longer in the CPU cache.
   */
  #searchBound(revision: number): number {
    const { length } = this.#versions;
    for (let step = 1; ; step *= 2) {
      const end = this.#dropped + step;
      if (end >= length) return length;
      if (at(this.#versions, end).modRevision > revision) return end;
    }
  }

  /** The index, below `end`, of the newest version at or before `revision`; `#dropped - 1` if there is none. */
  #indexAt(revision: number, end = this.#versions.length): number {
    let low = this.#dropped;
    let high = end;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (at(this.#versions, middle).modRevision <= revision) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
