import { lengthOfValue } from '../mvcc/stored-value.js';
import { decodeNumberedKey, numberedKey } from '../rows/section-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { decodeHold, encodeHold, type Hold } from './hold.js';

/** So that one busy lock does not displace the history of the others. */
export const MAX_HOLDS_PER_LOCK = 100;
export const MAX_HOLDS = 10_000;
const MAX_OWNER_BYTES = 8 * 1024 * 1024;

type Link = { readonly number: number; readonly hold: Hold; older: Link | null; newer: Link | null };

export type LockHistoryReader = Pick<LockHistory, 'holds' | 'wasHeld'>;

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

  /** In the order in which they ended. */
  holds(name: string): readonly Hold[] {
    return (this.#byName.get(name) ?? []).map(({ hold }) => hold);
  }

  /** Whether a queue entry that is gone was ever granted; null if the history may not reach back far enough. */
  wasHeld(name: string, fencingToken: number): boolean | null {
    const holds = this.holds(name);
    if (holds.some((hold) => hold.fencingToken === fencingToken)) return true;
    if (this.#count === this.#nextNumber) return false;
    const first = holds.length === MAX_HOLDS_PER_LOCK ? holds[0] : this.#oldest?.hold;
    return first !== undefined && first.untilRevision < fencingToken ? false : null;
  }

  add(hold: Hold): void {
    if (this.#append(hold) > MAX_HOLDS_PER_LOCK) this.#dropOldestOf(hold.place.name);
    while (this.#oldest !== null && (this.#count > MAX_HOLDS || this.#ownerBytes > MAX_OWNER_BYTES))
      this.#dropOldestOf(this.#oldest.hold.place.name);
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

  /** Returns how many holds the lock has now. */
  #append(hold: Hold): number {
    const link: Link = { number: this.#nextNumber, hold, older: this.#newest, newer: null };
    if (this.#newest === null) this.#oldest = link;
    else this.#newest.newer = link;
    this.#newest = link;
    this.#nextNumber += 1;
    this.#count += 1;
    this.#ownerBytes += lengthOfValue(hold.content);
    const links = this.#byName.get(hold.place.name);
    if (links !== undefined) return links.push(link);
    this.#byName.set(hold.place.name, [link]);
    return 1;
  }

  #dropOldestOf(name: string): void {
    const links = this.#byName.get(name) ?? [];
    const link = links.shift();
    if (link === undefined) return;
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
