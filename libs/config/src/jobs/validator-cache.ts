import {
  compileSchema,
  settingValidator,
  type SchemaProblem,
  type SettingPlace,
  type SettingValidator,
  type WorkBudget,
} from '@latchkey/config/schemas';
import { settingJson } from './setting-json.js';

const MAX_CACHE_BYTES = 24 * 1024 * 1024;
const BYTES_PER_SCHEMA = 32 * 1024;
const BYTES_PER_CHARACTER = 80;
/** The pattern engine remembers the states that it has been in, up to a limit for each pattern. */
const BYTES_PER_PATTERN_STEP = 4;
const MAX_BYTES_PER_PATTERN = 8 * 1024 * 1024;
const NOT_JSON: SchemaProblem = { path: '', rule: 'json', message: 'must be JSON' };

export type ValueValidator = (value: Uint8Array, budget: WorkBudget, place: SettingPlace) => SchemaProblem | null;
type Entry = { readonly validate: SettingValidator; readonly maxBytes: number; bytes: number };

/** The most recently used compiled schemas, within an estimate of their memory. A schema is its JSON text, as UTF-8 bytes. */
export class ValidatorCache {
  private readonly entries = new Map<string, Entry>();
  private byteCount = 0;

  has(schema: string): boolean {
    return this.entries.has(schema);
  }

  add(schema: string, validate: SettingValidator): void {
    this.take(schema);
    this.put(schema, entryOf(schema, validate));
  }

  /** The entry is out of the cache meanwhile, so one that a time limit interrupts is not used again. */
  use<Result>(schema: string, work: (validate: ValueValidator) => Result): Result {
    const entry = this.take(schema) ?? entryOf(schema, storedValidator(schema));
    const result = work((value, budget, place) => {
      const json = settingJson(value);
      const isNotJson = json === undefined && place.key.startsWith(place.prefix);
      const problem = isNotJson ? NOT_JSON : entry.validate(json, budget, place);
      entry.bytes = Math.min(entry.maxBytes, entry.bytes + BYTES_PER_PATTERN_STEP * budget.patternSteps);
      return problem;
    });
    this.put(schema, entry);
    return result;
  }

  private take(schema: string): Entry | undefined {
    const entry = this.entries.get(schema);
    this.entries.delete(schema);
    this.byteCount -= entry?.bytes ?? 0;
    return entry;
  }

  private put(schema: string, entry: Entry): void {
    if (entry.bytes > MAX_CACHE_BYTES) return;
    this.entries.set(schema, entry);
    this.byteCount += entry.bytes;
    for (const oldest of this.entries.keys()) {
      if (this.byteCount <= MAX_CACHE_BYTES) break;
      this.take(oldest);
    }
  }
}

function entryOf(schema: string, validate: SettingValidator): Entry {
  const bytes = BYTES_PER_SCHEMA + BYTES_PER_CHARACTER * schema.length;
  const patternCount = schema.includes('"patternProperties"') ? Infinity : schema.split('"pattern"').length - 1;
  return { validate, bytes, maxBytes: bytes + MAX_BYTES_PER_PATTERN * patternCount };
}

function storedValidator(schema: string): SettingValidator {
  try {
    const json: unknown = JSON.parse(Buffer.from(schema, 'latin1').toString());
    return settingValidator(json, compileSchema(json, { isStored: true }));
  } catch (error) {
    // Another release accepted it. Refusing writes lets an operator replace it; stopping the node would not.
    return () => ({ path: '', rule: 'schema', message: `cannot be validated: ${String(error)}` });
  }
}
