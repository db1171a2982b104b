/**
 * Tracks the ids whose rows the next checkpoint must write or delete. An id that is created and deleted between two
 * checkpoints is dropped, so the size is bounded by the live ids plus the saved rows.
 */
export class ChangedRows<Id> {
  /** The value is true if an earlier checkpoint has a row for the id. */
  readonly #changed = new Map<Id, boolean>();

  created(id: Id): void {
    if (!this.#changed.has(id)) this.#changed.set(id, false);
  }

  changed(id: Id): void {
    if (!this.#changed.has(id)) this.#changed.set(id, true);
  }

  deleted(id: Id): void {
    if (this.#changed.get(id) === false) this.#changed.delete(id);
    else this.#changed.set(id, true);
  }

  /** Returns the changed ids, and resets the tracking. */
  take(): readonly Id[] {
    const taken = [...this.#changed.keys()];
    this.#changed.clear();
    return taken;
  }
}
