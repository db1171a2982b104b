import { lengthOfValue } from '../mvcc/stored-value.js';
import { decodeNumberedKey, numberedKey } from '../rows/section-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { decodeHold, encodeHold, type Hold } from './hold.js';

/** So that one busy lock does not displace the history of the others. */
export const MAX_HOLDS_PER_LOCK = 100;
export const MAX_HOLDS = 10_000;
export const MAX_OWNER_BYTES = 8 * 1024 * 1024;

type Link = { readonly number: number; readonly hold: Hold; older: Link | null; newer: Link | null };

export type LockHistoryReader = {
  /** In the order in which they ended. */
  readonly holds: (name: string) => readonly Hold[];
  /** Whether a queue entry that is gone was ever granted; null if the history may not reach back far enough. */
  readonly wasHeld: (name: string, fencingToken: number) => boolean | null;
};

/** The history before an unfinished entry: the holds below `nextNumber`, with those that the entry has dropped. */
type Frozen = {
  readonly nextNumber: number;
  readonly isComplete: boolean;
  readonly oldest: Hold | undefined;
  readonly dropped: Map<string, Hold[]>;
};

/** The last finished holds, independent of compaction. Bounded, so it does not count against the quota. */
export class LockHistory {
  readonly #byName = new Map<string, Link[]>();
  #oldest: Link | null = null;
  #newest: Link | null = null;
  #count = 0;
  #ownerBytes = 0;
  #nextNumber = 0;
  /** Holds with a lower number have a row. */
  #savedBelow = 0;
  #goneRows: number[] = [];
  #frozen: Frozen | null = null;

  readonly reader: LockHistoryReader = {
    holds: (name) => this.#holds(name),
    wasHeld: (name, fencingToken) => {
      const holds = this.#holds(name);
      if (holds.some((hold) => hold.fencingToken === fencingToken)) return true;
      const { isComplete, oldest } = this.#frozen ?? this.#extent();
      if (isComplete) return false;
      const first = holds.length === MAX_HOLDS_PER_LOCK ? holds[0] : oldest;
      return first !== undefined && first.untilRevision < fencingToken ? false : null;
    },
  };

  /** `reader` shows no change until `thaw`. */
  freeze(): void {
    this.#frozen = { ...this.#extent(), nextNumber: this.#nextNumber, dropped: new Map() };
  }

  thaw(): void {
    this.#frozen = null;
  }

  add(hold: Hold): void {
    if (this.#append(hold) > MAX_HOLDS_PER_LOCK) this.#dropOldestOf(hold.entryId.name);
    while (this.#oldest !== null && (this.#count > MAX_HOLDS || this.#ownerBytes > MAX_OWNER_BYTES))
      this.#dropOldestOf(this.#oldest.hold.entryId.name);
  }

  /** The rows that changed since the last call. They are encoded when the result is iterated. */
  takeChanges(): Iterable<StateRowChange> {
    const added: Link[] = [];
    for (let link = this.#newest; link !== null && link.number >= this.#savedBelow; link = link.older) added.push(link);
    added.reverse();
    const gone = this.#goneRows;
    this.#goneRows = [];
    this.#savedBelow = this.#nextNumber;
    return {
      *[Symbol.iterator]() {
        for (const number of gone) yield { key: numberedKey(SECTIONS.lockHolds, number), value: null };
        for (const { number, hold } of added)
          yield { key: numberedKey(SECTIONS.lockHolds, number), value: encodeHold(hold) };
      },
    };
  }

  /** Takes rows in key order. @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): void {
    this.#nextNumber = decodeNumberedKey(row.key);
    this.#append(decodeHold(row.value));
    this.#savedBelow = this.#nextNumber;
  }

  #holds(name: string): readonly Hold[] {
    const nextNumber = this.#frozen?.nextNumber ?? this.#nextNumber;
    const kept = (this.#byName.get(name) ?? []).filter(({ number }) => number < nextNumber);
    return [...(this.#frozen?.dropped.get(name) ?? []), ...kept.map(({ hold }) => hold)];
  }

  #extent(): Pick<Frozen, 'isComplete' | 'oldest'> {
    return { isComplete: this.#count === this.#nextNumber, oldest: this.#oldest?.hold };
  }

  /** Returns how many holds the lock has now. */
  #append(hold: Hold): number {
    const link: Link = { number: this.#nextNumber, hold, older: this.#newest, newer: null };
    if (this.#newest === null) this.#oldest = link;
    else this.#newest.newer = link;
    this.#newest = link;
    this.#nextNumber += 1;
    this.#count += 1;
    this.#ownerBytes += lengthOfValue(hold.content);
    const links = this.#byName.get(hold.entryId.name);
    if (links !== undefined) return links.push(link);
    this.#byName.set(hold.entryId.name, [link]);
    return 1;
  }

  #dropOldestOf(name: string): void {
    const links = this.#byName.get(name) ?? [];
    const link = links.shift();
    if (link === undefined) return;
    if (this.#frozen !== null && link.number < this.#frozen.nextNumber)
      this.#frozen.dropped.set(name, [...(this.#frozen.dropped.get(name) ?? []), link.hold]);
    if (links.length === 0) this.#byName.delete(name);
    if (link.older === null) this.#oldest = link.newer;
    else link.older.newer = link.newer;
    if (link.newer !== null) link.newer.older = link.older;
    // A pending checkpoint may still refer to this link, and must not keep all later ones alive.
    link.older = null;
    link.newer = null;
    this.#count -= 1;
    this.#ownerBytes -= lengthOfValue(link.hold.content);
    if (link.number < this.#savedBelow) this.#goneRows.push(link.number);
  }
}
