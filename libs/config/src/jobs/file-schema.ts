import { ConfigFileError, nest, type ConfigFile } from '@latchkey/config/files';
import { keysAbove, withOverriddenFields } from '@latchkey/config/rules';
import { compileSchema, objectStance, SchemaError, WorkBudget } from '@latchkey/config/schemas';
import { settingJson } from './setting-json.js';

type Settings = ReadonlyMap<string, unknown>;

/** Stored values that stay in place of a file's. Null stands for a deleted key. */
export type KeptEdits = readonly { readonly key: string; readonly value: Uint8Array | null }[];

/** What readers get, in which a key below an object is a field of it. */
export function withEdits(settings: Settings, edits: KeptEdits): Settings {
  const all = new Map(settings);
  for (const { key, value } of edits)
    if (value === null) all.delete(key);
    else all.set(key, settingJson(value));
  const merged = withOverriddenFields(Array.from(all, ([key, value]) => ({ key, value })));
  const topmost = merged.filter(({ key }) => !keysAbove(key).some((above) => all.has(above)));
  return new Map(topmost.map(({ key, value }) => [key, value]));
}

/**
 * Checks a file against the schema that lies beside it. As in an editor, the schema describes the whole file. One that cannot be
 * meant so describes each setting: that of a file of flags, or one that allows other values than objects.
 * @throws ConfigFileError
 */
export function schemaProblem(file: ConfigFile, settings: Settings, text: Uint8Array): string | undefined {
  const schema = settingJson(text);
  const isOfFile = file.format !== 'flagd' && objectStance(schema) === 'wants';
  try {
    const validate = compileSchema(schema);
    for (const [key, value] of isOfFile ? [['', JSON.parse(JSON.stringify(nest(settings)))] as const] : settings) {
      const problem = validate(value, new WorkBudget());
      if (problem === null) continue;
      const place = (key + problem.path).replace(/^\//, '') || 'the file';
      return `${place} ${problem.message} (${problem.rule})`;
    }
    return undefined;
  } catch (error) {
    throw error instanceof SchemaError ? new ConfigFileError(`the schema of ${file.name}: ${error.message}`) : error;
  }
}
