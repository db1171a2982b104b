import { isBefore } from '@latchkey/bytes';
import type { Steps } from '@latchkey/scheduler/steps';
import type { ReplicatedState } from '../apply/apply-context.js';
import { MalformedCommandBatch } from '../codec/byte-source.js';
import { checkRows, CorruptStateRows } from '../rows/corrupt-state-rows.js';
import { invariant } from '../invariant.js';
import { decodeMeta, type AppliedPosition } from '../rows/section-rows.js';
import { StateBuilder } from './state-builder.js';
import { SECTIONS, type StateRow } from '../rows/state-rows.js';

type Restored = { readonly state: ReplicatedState; readonly position: AppliedPosition };

/** Builds a new state from rows while the current one stays in use. To cancel the restore, drop this object. */
export class StateRestore {
  readonly #install: (restored: Restored) => void;
  readonly #present: ReplicatedState;
  #builder: StateBuilder | null = null;
  /** The work that remains after the last row; null until the first `prepare`. */
  #steps: Steps<ReplicatedState> | null = null;
  #built: ReplicatedState | null = null;
  #lastKey: Uint8Array = new Uint8Array(0);
  #isOver = false;

  /** @param present stays in use until `install` is called */
  constructor(present: ReplicatedState, install: (restored: Restored) => void) {
    this.#present = present;
    this.#install = install;
  }

  /**
   * Adds the next rows, which must be in key order. Keeps no reference to their buffers.
   * @throws CorruptStateRows if the rows are invalid, which ends the restore
   */
  add(rows: readonly StateRow[]): void {
    invariant(!this.#isOver, 'rows after the end of a restore');
    invariant(this.#steps === null, 'rows after the last one');
    this.#runOrAbort(() => {
      for (const row of rows) {
        checkRows(isBefore(this.#lastKey, row.key), 'rows out of order, or one of them twice');
        this.#lastKey = row.key;
        this.#addRow(row);
      }
    });
    this.#builder?.discardTrackedChanges();
    this.#lastKey = new Uint8Array(this.#lastKey);
  }

  /**
   * After the last row, does 1 to 2 ms of the work that `finish` would otherwise do all at once. Returns true if work
   * remains.
   * @throws CorruptStateRows if rows are missing, which ends the restore
   */
  prepare(): boolean {
    invariant(!this.#isOver, 'steps after the end of a restore');
    if (this.#built !== null) return false;
    this.#runOrAbort(() => {
      checkRows(this.#builder !== null, 'no rows');
      this.#steps ??= this.#builder.finish();
      const step = this.#steps.next();
      if (step.done === true) this.#built = step.value;
    });
    this.#builder?.discardTrackedChanges();
    return this.#built === null;
  }

  /**
   * Replaces the current state with the restored one, which must be the state after the entry at `position`.
   * @throws CorruptStateRows if rows are missing or belong to another position
   */
  finish(position: AppliedPosition): void {
    invariant(!this.#isOver, 'a restore ends once');
    this.#runOrAbort(() => {
      checkRows(this.#builder !== null, 'no rows');
      const { index, term } = this.#builder.meta.position;
      const expected = index === position.index && term === position.term;
      checkRows(expected, `rows of entry ${index} (term ${term}) for entry ${position.index} (term ${position.term})`);
    });
    while (this.prepare());
    this.#isOver = true;
    const state = this.#built;
    invariant(state !== null, 'a prepared state is there');
    this.#install({ state, position });
  }

  /** Runs `work`, and ends the restore if it throws. Decoding errors are rethrown as CorruptStateRows. */
  #runOrAbort(work: () => void): void {
    this.#isOver = true;
    try {
      work();
    } catch (error) {
      if (error instanceof MalformedCommandBatch) throw new CorruptStateRows(error.message, { cause: error });
      throw error;
    }
    this.#isOver = false;
  }

  #addRow(row: StateRow): void {
    if (this.#builder !== null) return this.#builder.add(row);
    checkRows(row.key[0] === SECTIONS.meta, 'the first row is not the meta row');
    this.#builder = new StateBuilder(decodeMeta(row), this.#present.keySpace);
  }
}
