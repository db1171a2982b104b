import { namedKey, nameOfKey, rowValue } from '../config/config-rows.js';
import { ChangedRows } from '../rows/changed-rows.js';
import { decodeWhole } from '../rows/section-rows.js';
import type { StateRow, StateRowChange } from '../rows/state-rows.js';
import type { Codec } from './auth-codec.js';

/** A map of immutable values that is checkpointed as one section, with a row for each entry. */
export class RowTable<Value> {
  readonly #values = new Map<string, Value>();
  readonly #changed = new ChangedRows<string>();

  constructor(
    readonly section: number,
    private readonly codec: Codec<Value>,
  ) {}

  /** In order of insertion, which is key order for what was restored. */
  get all(): ReadonlyMap<string, Value> {
    return this.#values;
  }

  set(name: string, value: Value): void {
    if (this.#values.has(name)) this.#changed.changed(name);
    else this.#changed.created(name);
    this.#values.set(name, value);
  }

  delete(name: string): void {
    if (this.#values.delete(name)) this.#changed.deleted(name);
  }

  /**
   * Captures the changed values now; the returned functions encode them, so that a checkpoint can do it page by page.
   */
  takeChanges(): readonly (() => StateRowChange)[] {
    return this.#changed.take().map((name) => {
      const value = this.#values.get(name);
      return () => ({
        key: namedKey(this.section, name),
        value: value === undefined ? null : rowValue((sink) => this.codec.encode(sink, value)),
      });
    });
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore(row: StateRow): Value {
    const value = decodeWhole(row.value, this.codec.decode);
    this.#values.set(nameOfKey(row.key), value);
    return value;
  }
}
