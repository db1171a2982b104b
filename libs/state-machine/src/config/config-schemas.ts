import { RECORD_OVERHEAD_BYTES } from '../limits.js';
import { ChangedRows } from '../rows/changed-rows.js';
import { decodeNumberValue, decodeWhole, numberValue } from '../rows/section-rows.js';
import { SECTIONS, type StateRow, type StateRowChange } from '../rows/state-rows.js';
import { decodeFlag, NAME_LENGTH, TEXT_LENGTH } from '../codec/fields.js';
import { namedKey, rowValue } from './config-rows.js';

/** In the whole cluster, candidates included. */
export const MAX_SCHEMAS = 1_000;

export type StoredSchema = {
  /** It applies to the value of every key that starts with this. */
  readonly prefix: string;
  readonly isCandidate: boolean;
  /** JSON text, as UTF-8 bytes. */
  readonly schema: string;
  /** `ConfigSchemas.revision` right after it was stored. */
  readonly revision: number;
};

type SchemaId = Pick<StoredSchema, 'prefix' | 'isCandidate'>;

export type ConfigSchemasReader = Pick<ConfigSchemas, 'revision' | 'get' | 'covering' | 'below' | 'all'>;

const idOf = ({ prefix, isCandidate }: SchemaId): string => `${Number(isCandidate)}${prefix}`;

/** The JSON Schemas of the settings. The state machine stores them; nodes evaluate them before they propose. */
export class ConfigSchemas {
  readonly #schemas = new Map<string, StoredSchema>();
  readonly #changed = new ChangedRows<string>();
  /** For each schema in the order of prefixes: the schemas that cover its prefix, itself last. Null after a change. */
  #chains: readonly (readonly StoredSchema[])[] | null = null;
  #revision = 0;
  #savedRevision = 0;
  #byteCount = 0;

  /** Grows with every change of any schema. Not a revision of the key space. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#schemas.size;
  }

  /** What counts against the quota. */
  get byteCount(): number {
    return this.#byteCount;
  }

  get(schemaId: SchemaId): StoredSchema | undefined {
    return this.#schemas.get(idOf(schemaId));
  }

  /** In no fixed order. */
  all(): readonly StoredSchema[] {
    return [...this.#schemas.values()];
  }

  /** The schemas and candidates that apply to `key`, shortest prefix first. */
  covering(key: string): readonly StoredSchema[] {
    this.#chains ??= chainsOf(this.all());
    // A prefix of the key is also a prefix of everything that sorts between the two.
    const before = countWhile(this.#chains, (chain) => (chain.at(-1)?.prefix ?? '') <= key);
    const chain = this.#chains[before - 1] ?? [];
    return chain.slice(
      0,
      countWhile(chain, ({ prefix }) => key.startsWith(prefix)),
    );
  }

  /** The schemas and candidates whose prefix lies below `key`, and which therefore apply to the fields of its value. */
  below(key: string): readonly StoredSchema[] {
    const chains = (this.#chains ??= chainsOf(this.all()));
    const countBefore = (bound: string): number => countWhile(chains, (chain) => (chain.at(-1)?.prefix ?? '') < bound);
    // "0" follows "/".
    return chains.slice(countBefore(`${key}/`), countBefore(`${key}0`)).flatMap((chain) => chain.slice(-1));
  }

  /** The present schemas, which later changes do not affect. */
  copy(): ConfigSchemasReader {
    const copy = new ConfigSchemas();
    for (const [id, schema] of this.#schemas) copy.#schemas.set(id, schema);
    copy.#chains = this.#chains;
    copy.#revision = this.#revision;
    return copy;
  }

  set(schemaId: SchemaId, schema: string): void {
    this.delete(schemaId);
    this.#revision += 1;
    this.#schemas.set(idOf(schemaId), { ...schemaId, schema, revision: this.#revision });
    this.#changed.created(idOf(schemaId));
    this.#recount();
  }

  delete(schemaId: SchemaId): boolean {
    if (!this.#schemas.delete(idOf(schemaId))) return false;
    this.#revision += 1;
    this.#changed.deleted(idOf(schemaId));
    this.#recount();
    return true;
  }

  takeChanges(): readonly StateRowChange[] {
    if (this.#savedRevision === this.#revision) return [];
    this.#savedRevision = this.#revision;
    const rows = this.#changed
      .take()
      .map((id) => ({ key: namedKey(SECTIONS.configSchemas, id), value: encodeSchema(this.#schemas.get(id)) }));
    return [{ key: namedKey(SECTIONS.configSchemas, ''), value: numberValue(this.#revision) }, ...rows];
  }

  /** @throws CorruptStateRows or MalformedCommandBatch */
  restore({ key, value }: StateRow): void {
    if (key.length === 1) {
      this.#revision = this.#savedRevision = decodeNumberValue(value);
      return;
    }
    const stored = decodeWhole(value, (source) => ({
      prefix: source.text(NAME_LENGTH),
      isCandidate: decodeFlag(source),
      schema: source.text(TEXT_LENGTH),
      revision: source.varint(),
    }));
    this.#schemas.set(idOf(stored), stored);
    this.#recount();
  }

  #recount(): void {
    this.#chains = null;
    this.#byteCount = this.all().reduce(
      (sum, { prefix, schema }) => sum + RECORD_OVERHEAD_BYTES + prefix.length + schema.length,
      0,
    );
  }
}

function chainsOf(schemas: readonly StoredSchema[]): readonly (readonly StoredSchema[])[] {
  const sorted = schemas.toSorted((a, b) =>
    a.prefix === b.prefix ? Number(a.isCandidate) - Number(b.isCandidate) : a.prefix < b.prefix ? -1 : 1,
  );
  let chain: readonly StoredSchema[] = [];
  return sorted.map((schema) => {
    const count = countWhile(chain, ({ prefix }) => schema.prefix.startsWith(prefix));
    chain = [...chain.slice(0, count), schema];
    return chain;
  });
}

/** Counts the leading items for which `holds` is true, by binary search. It must be false for all later items. */
function countWhile<Item>(items: readonly Item[], holds: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const item = items[middle];
    if (item !== undefined && holds(item)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function encodeSchema(stored: StoredSchema | undefined): Uint8Array | null {
  if (stored === undefined) return null;
  return rowValue((sink) => {
    sink.text(stored.prefix);
    sink.byte(Number(stored.isCandidate));
    sink.text(stored.schema);
    sink.varint(stored.revision);
  });
}
