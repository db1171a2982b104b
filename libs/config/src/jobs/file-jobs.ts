import {
  ConfigFileError,
  readConfigFile,
  SECRET_PLACEHOLDER,
  withSecretMarks,
  writeConfigFile,
  type ConfigFile,
} from '@latchkey/config/files';
import { withOverriddenFields } from '@latchkey/config/rules';
import {
  MAX_CHANGE_BYTES,
  MAX_CHANGE_KEYS,
  SECRET_MASK,
  type ConfigFileFormat,
  type EnvNames,
} from '@latchkey/contracts';
import { schemaProblem, withEdits, type KeptEdits } from './file-schema.js';
import { namespaceSchemas, type PrefixSchema } from './namespace-schemas.js';
import { reconcileFields, type Import } from './object-fields.js';
import { packValues, valueAt, type PackedSettings } from './packed-values.js';
import { isSameJson, settingJson } from './setting-json.js';
import { retypedSecrets } from './retyped-secrets.js';
import { runTogetherKeys, secretFieldKeys } from './similar-names.js';
import { ValidatorCache } from './validator-cache.js';
import { equalityFor, shapedKeys } from './synced-file.js';

export const MAX_EXPORT_BYTES = 32 * 1024 * 1024;
/** Below this the node applies the exact limit, and can name a value that is too large. */
const MAX_DIFFERING_BYTES = 2 * MAX_CHANGE_BYTES;
const MAX_NAMED_PLACEHOLDERS = 20;

type ImportInput = {
  readonly file: ConfigFile;
  readonly current: PackedSettings;
  readonly schemas?: readonly PrefixSchema[];
  readonly secretKeys?: readonly string[];
  /** JSON text of a schema for this file alone. */
  readonly fileSchema?: Uint8Array | undefined;
  /** Checks the file against `fileSchema` with these in it. */
  readonly edits?: KeptEdits | undefined;
  /** Leaves out the warnings about how an unchanged value is spelt. */
  readonly ignoresUnchanged?: boolean;
  /** Every setting of the file will be stored as a secret. */
  readonly areSecrets?: boolean;
};

export type ImportedSettings = PackedSettings & {
  /** For each key, 1 if the namespace has the same value. */
  readonly isSame: Uint8Array;
  /** Stored keys to delete, because the file gives the object that they are fields of. */
  readonly replacedKeys: readonly string[];
  /** New keys that spell a field of a secret in another way. */
  readonly secretFieldKeys: readonly string[];
  /** The settings that the file lists as secret. */
  readonly markedKeys: readonly string[];
  /** For a sync: the keys that would have another name, type or extent in an empty namespace. */
  readonly shapedKeys?: readonly string[];
  /** Why `fileSchema` refuses the `edits`. */
  readonly editProblem?: string;
  readonly settingCount: number;
  readonly warnings: readonly string[];
  readonly alterations?: readonly string[];
};

/**
 * Reads a file into JSON values.
 * @throws ConfigFileError
 */
export function importSettings(
  { file, current, schemas = [], secretKeys = [], fileSchema, edits, ignoresUnchanged, areSecrets }: ImportInput,
  cache: ValidatorCache = new ValidatorCache(),
): ImportedSettings | { readonly tooLarge: string } {
  const indexes = new Map(current.keys.map((key, index) => [key, index]));
  const heldAt = (index: number): unknown => valueOf(valueAt(current.values, index));
  const {
    settings: given,
    replacedKeys,
    markedKeys = [],
    warnings: fileWarnings,
    alterations: ofText = [],
  } = readConfigFile(file, new Map(current.keys.map((key, index) => [key, outlineOf(heldAt(index))])), {
    schemas: namespaceSchemas(schemas, cache),
    secretKeys,
    storedAt: (key) => heldAt(indexes.get(key) ?? 0),
    isUnchanged: ignoresUnchanged === true ? unchangedIn(current, indexes, secretKeys) : undefined,
  });
  // `$schema` points an editor to the file's schema.
  const settings = fileSchema === undefined ? given : new Map([...given].filter(([key]) => key !== '$schema'));
  const problem = fileSchema && schemaProblem(file, edits ? withEdits(settings, edits) : settings, fileSchema);
  if (problem && !edits) throw new ConfigFileError(`${file.name}: refused by its schema: ${problem}`);
  const stored = new Set(current.keys);
  const compared = { file, settings, stored, heldAt: (key: string) => heldAt(indexes.get(key) ?? 0) };
  const warnings = fileWarnings.concat(reconcileFields(compared));
  const alterations = ofText.concat(areSecrets === true ? retypedSecrets(compared, markedKeys) : []);
  const imported: { readonly key: string; readonly bytes: Buffer; readonly isSame: boolean }[] = [];
  const isSameValue = equalityFor(file, secretKeys);
  const differing = { count: 0, bytes: 0 };
  refuseLostSecrets(compared, secretKeys);
  for (const [key, value] of settings) {
    const index = indexes.get(key);
    const bytes = Buffer.from(JSON.stringify(value));
    const isSame = index !== undefined && isSameValue(key, heldAt(index), value);
    imported.push({ key, bytes, isSame });
    if (isSame || (index !== undefined && (value === SECRET_PLACEHOLDER || value === SECRET_MASK))) continue;
    differing.count += 1;
    differing.bytes += key.length + bytes.length;
    if (differing.count > MAX_CHANGE_KEYS)
      return { tooLarge: `more than ${MAX_CHANGE_KEYS} keys in one change; the limit is ${MAX_CHANGE_KEYS}` };
    if (differing.bytes > MAX_DIFFERING_BYTES)
      return { tooLarge: `too many bytes of keys and values in one change; the limit is ${MAX_CHANGE_BYTES}` };
  }
  return {
    keys: imported.map(({ key }) => key),
    values: packValues(imported.map(({ bytes }) => bytes)),
    isSame: Uint8Array.from(imported, ({ isSame }) => Number(isSame)),
    replacedKeys,
    secretFieldKeys: secretFieldKeys(compared, secretKeys),
    markedKeys,
    ...(file.syncedKeys && { shapedKeys: shapedKeys(compared, namespaceSchemas(schemas, cache)) }),
    ...(problem && { editProblem: problem }),
    settingCount: settings.size,
    ...(alterations.length > 0 && { alterations }),
    warnings,
  };
}

/** @throws ConfigFileError for a secret that the import could only leave out */
function refuseLostSecrets(compared: Import, secretKeys: readonly string[]): void {
  const { file, settings, stored } = compared;
  const [joined] = file.format === 'yaml' ? runTogetherKeys(compared, secretKeys).values() : [];
  if (joined !== undefined)
    throw new ConfigFileError(`${file.name}: the value of ${joined} is a part of its key; write ": " between them`);
  const missing = [...settings].flatMap(([key, value]) =>
    value === SECRET_PLACEHOLDER && !stored.has(key) ? key : [],
  );
  if (missing.length > 0)
    throw new ConfigFileError(
      `${file.name}: the file has only a placeholder for secrets that this namespace lacks (${missing.length}): ${missing.slice(0, MAX_NAMED_PLACEHOLDERS).join(', ')}. Export with --reveal, store them first with --secret, or take them out of the file`,
    );
}

/** A secret always counts as changed, or a warning would confirm a guess of it. */
function unchangedIn(
  { values }: PackedSettings,
  indexes: ReadonlyMap<string, number>,
  secretKeys: readonly string[],
): (key: string, fields: readonly string[], value: unknown) => boolean {
  const [secrets, parsed] = [new Set(secretKeys), new Map<number, unknown>()];
  return (key, fields, value) => {
    const index = indexes.get(key);
    if (index === undefined || secrets.has(key)) return value === SECRET_PLACEHOLDER;
    const held = parsed.get(index) ?? valueOf(valueAt(values, index));
    if (fields.length > 0) parsed.set(index, held);
    const [before, after] = [held, value].map((whole) =>
      fields.reduce((each: unknown, name) => Object(each)[name], whole),
    );
    return isSameJson(held, value) || (after !== undefined && isSameJson(before, after));
  };
}

/** Returns the file in UTF-8. @throws ConfigFileError */
export function exportSettings({
  settings: { keys, values },
  format,
  names,
  revealedKeys = [],
}: {
  readonly settings: PackedSettings;
  readonly format: ConfigFileFormat;
  readonly names?: EnvNames | undefined;
  readonly revealedKeys?: readonly string[];
}): Uint8Array {
  const stored = keys.map((key, index) => ({ key, value: valueOf(valueAt(values, index)) }));
  // An env file holds what `config exec` sets.
  const shown = format === 'env' ? withOverriddenFields(stored) : stored;
  const file = writeConfigFile(new Map(shown.map(({ key, value }) => [key, value])), format, names);
  const text = withSecretMarks(file, format, revealedKeys);
  const byteCount = Buffer.byteLength(text);
  if (byteCount > MAX_EXPORT_BYTES)
    throw new ConfigFileError(
      `the file would have ${byteCount} bytes; the limit is ${MAX_EXPORT_BYTES}. Export as properties, which has no indentation`,
    );
  return Buffer.from(text);
}

/** What is not JSON is its text, as for every other reader. */
function valueOf(bytes: Uint8Array): unknown {
  const json = settingJson(bytes);
  return json === undefined ? Buffer.from(bytes).toString('utf8') : json;
}

/** Reading a file needs only the type of a list or map, and whether it is empty. Parsed, one may take twenty times its size. */
function outlineOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return [];
  return Object.keys(value).length === 0 ? value : { field: null };
}
