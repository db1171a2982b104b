import type { HeldEntry } from './held-entry.js';

/**
 * The entries that a client holds, in no order. Thousands come and go each second, and a `Set` would keep deleted ones
 * in memory, as `UnansweredRequests` explains.
 */
export class HeldEntries implements Iterable<HeldEntry> {
  readonly #entries: HeldEntry[] = [];

  get size(): number {
    return this.#entries.length;
  }

  add(entry: HeldEntry): void {
    entry.index = this.#entries.length;
    this.#entries.push(entry);
  }

  /** Moves the last entry into the gap. */
  delete(entry: HeldEntry): void {
    if (this.#entries[entry.index] !== entry) return;
    const last = this.#entries.pop();
    if (last === undefined || last === entry) return;
    last.index = entry.index;
    this.#entries[last.index] = last;
  }

  /** Iterates over a copy, so entries may be added or deleted meanwhile. */
  [Symbol.iterator](): Iterator<HeldEntry> {
    return [...this.#entries][Symbol.iterator]();
  }
}
