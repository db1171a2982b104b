import { at } from '../at.js';
import { revision as toRevision, type Key, type Revision } from '../ids.js';
import { isRecord, isTombstone, type KeyVersion } from './key-history.js';
import { versionsIn, type RevisionLog, type Slot } from './revision-log.js';
import type { VersionId } from '../rows/version-rows.js';

/** Freed versions that are in memory only because a capture needs them: with more it is settled, whether somebody reads it or not. */
const MAX_KEPT_VERSIONS = 4_096;

/** Rows to write and to delete. */
export type TakenVersions = {
  readonly gone: readonly VersionId[];
  /** Whole revisions: the position of a version is its place in the slot. */
  readonly slots: readonly Slot[];
  /** Versions at or below `readableFrom`, whose position means nothing any more; in the order of their revisions. */
  readonly compacted: Iterable<KeyVersion>;
  /** Of what could only be seen before this revision some is missing. */
  readonly readableFrom: Revision;
};

/** The versions of one checkpoint: what there was when it was taken, without what was compacted before it is read. */
export type CapturedVersions = {
  /** How many versions compaction may still take out before the first `read`. */
  readonly passingCount: () => number;
  /** The same each time. */
  readonly read: () => TakenVersions;
};

/** Where the versions are. */
export type VersionPlace = {
  readonly log: RevisionLog;
  /** What can be seen at this revision or later is held. */
  readonly readableFrom: () => Revision;
};

/** A capture that nobody has read yet: compaction goes on in it. */
type OpenCapture = {
  /** The last revision of the state that was captured. */
  readonly through: Revision;
  readonly gone: VersionId[];
  /** Current when the state was captured, in no row yet, and freed since. */
  readonly kept: KeyVersion[];
  taken: TakenVersions | null;
};

/**
 * Which versions differ from the rows given out last. Writing costs nothing: new versions are found in the revision log.
 * Only what the sweep takes out of that log before it was given out is noted down. Holds no more than the rows that were
 * given out and one version per key.
 *
 * A checkpoint is what a state begins with that applies the later entries again. What these compact need not be in it: so of a
 * capture that is read late only the versions are left that were current then, and what can still be asked for.
 */
export class VersionChanges {
  readonly #place: VersionPlace;
  #givenThrough: Revision;
  #gone: VersionId[] = [];
  /**
   * Swept out of the log, in no row yet, and still held as what its key was at the compacted revision. In the order of their
   * revisions: the sweep drops an older one of the key before it passes a newer.
   */
  #survivors = new Map<Key, KeyVersion>();
  #open: OpenCapture | null = null;

  constructor(place: VersionPlace, givenThrough: Revision) {
    this.#place = place;
    this.#givenThrough = givenThrough;
  }

  /** All revisions up to this one were given out. */
  get givenThrough(): Revision {
    return this.#givenThrough;
  }

  /** Whether the next capture deletes rows. */
  get hasGoneRows(): boolean {
    return this.#gone.length > 0;
  }

  /**
   * The sweep has freed these, of one key: there must be no row of them any more, unless the state that is captured needs it.
   * @param successor the oldest version of the key that is still held
   */
  dropped(versions: readonly KeyVersion[], successor: KeyVersion | null): void {
    for (const [index, version] of versions.entries()) {
      const { modRevision, key } = version;
      const isGivenOut = modRevision <= this.#givenThrough;
      if (!isGivenOut && this.#survivors.get(key) === version) this.#survivors.delete(key);
      if (!isGivenOut && (isTombstone(version) || isRecord(version))) version.isFreed = true;
      if (wasCurrentAt(this.#open, version, versions[index + 1] ?? successor)) {
        if (!isGivenOut) this.#open?.kept.push(version);
        // A new object, here and below: the value is not to stay in memory for it.
        this.#gone.push({ modRevision, key });
      } else if (isGivenOut) {
        const gone = this.#open === null ? this.#gone : this.#open.gone;
        gone.push({ modRevision, key });
      }
    }
  }

  /** To be called after each sweep, when every version that has left the log is told of. */
  swept(): void {
    if (this.#open !== null && this.#open.kept.length > MAX_KEPT_VERSIONS) this.#settle(this.#open);
  }

  /** The sweep has passed this version, which is still held. */
  survived(version: KeyVersion): void {
    if (version.modRevision > this.#givenThrough) this.#survivors.set(version.key, version);
  }

  /** All that has changed since the last call. */
  capture(): CapturedVersions {
    if (this.#open !== null) this.#settle(this.#open);
    const captured: OpenCapture = {
      through: toRevision(this.#place.log.nextRevision - 1),
      gone: this.#gone,
      kept: [],
      taken: null,
    };
    this.#gone = [];
    this.#open = captured;
    return {
      passingCount: () => (captured.taken === null ? this.#passingCount(captured) : 0),
      read: () => captured.taken ?? this.#settle(captured),
    };
  }

  #passingCount({ through }: OpenCapture): number {
    const firstNew = Math.max(this.#givenThrough + 1, this.#place.log.oldestRevision);
    return Math.max(0, through + 1 - firstNew);
  }

  /** Nothing that happens later changes it. */
  #settle(captured: OpenCapture): TakenVersions {
    const { through, gone, kept } = captured;
    const readableFrom = toRevision(Math.min(this.#place.readableFrom(), through));
    kept.sort((left, right) => left.modRevision - right.modRevision);
    const survivors = this.#takeSurvivors(through);
    const unswept = this.#unsweptSlots(readableFrom);
    const compacted = { [Symbol.iterator]: () => merged(kept, heldVersions(survivors, unswept)) };
    const slots = this.#place.log.slots(Math.max(this.#givenThrough, readableFrom) + 1, through);
    captured.taken = { gone, slots, compacted, readableFrom };
    this.#givenThrough = through;
    this.#open = null;
    return captured.taken;
  }

  #takeSurvivors(through: Revision): KeyVersion[] {
    const all = [...this.#survivors.values()];
    const later = all.filter(({ modRevision }) => modRevision > through);
    // Deleting a million entries one by one would block for 400 ms.
    this.#survivors = new Map(later.map((version) => [version.key, version]));
    return later.length === 0 ? all : all.filter(({ modRevision }) => modRevision <= through);
  }

  /** Revisions after `givenThrough` that are compacted, as far as the sweep has not come to them. */
  #unsweptSlots(readableFrom: Revision): readonly Slot[] {
    const { log } = this.#place;
    const first = Math.max(this.#givenThrough + 1, log.oldestRevision);
    return first > readableFrom ? [] : [log.versionsOf(first), ...log.slots(first + 1, readableFrom)];
  }
}

/**
 * The slots may have millions of versions, so they are filtered as the rows are written. That gives the same result at any time,
 * because a version is marked as freed only before it is given out.
 */
function* heldVersions(survivors: readonly KeyVersion[], unswept: readonly Slot[]): Generator<KeyVersion> {
  yield* survivors;
  for (const slot of unswept) {
    for (const version of versionsIn(slot)) if (!('isFreed' in version && version.isFreed)) yield version;
  }
}

/** Both are in the order of their revisions, and so is the result. */
function* merged(few: readonly KeyVersion[], many: Iterable<KeyVersion>): Generator<KeyVersion> {
  let next = 0;
  for (const version of many) {
    for (; next < few.length && at(few, next).modRevision <= version.modRevision; next += 1) yield at(few, next);
    yield version;
  }
  yield* few.slice(next);
}

/** Whether the key had this version at the end of what was captured. A deletion is nothing that a state must begin with. */
function wasCurrentAt(open: OpenCapture | null, version: KeyVersion, successor: KeyVersion | null): boolean {
  if (open === null || version.modRevision > open.through || isTombstone(version)) return false;
  return successor === null || successor.modRevision > open.through;
}
