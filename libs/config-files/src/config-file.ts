import { CONFIG_FORMATS, type ConfigFileFormat, type ConfigFormat, type EnvNames } from '@latchkey/contracts';
import { readEnv, writeEnv } from './formats/env.js';
import { readJson, readJsonValue, writeJson } from './formats/json.js';
import { readProperties, writeProperties } from './formats/properties.js';
import { readToml, writeToml } from './formats/toml.js';
import { readYaml } from './formats/yaml.js';
import { writeYaml } from './formats/yaml-writer.js';
import { warnOfClashes, warnOfEscapedPath, warnOfTypeChange } from './import-effects.js';
import { checkedTree, flatten, nest, type Settings, type Tree } from './settings-tree.js';
import { SourceFile } from './source-file.js';

export type ConfigFile = {
  /** Shown in messages. */
  readonly name: string;
  readonly format: ConfigFileFormat;
  readonly bytes: Uint8Array;
  /** The YAML documents to merge, counted from 1. Required if there are several. */
  readonly documents?: readonly number[] | undefined;
  /** A map whose key has this many segments is one setting. */
  readonly depth?: number | undefined;
  /** What every key of the file must start with. */
  readonly prefix?: string | undefined;
  /** The file may hold secrets, so messages quote no value. */
  readonly hidesValues?: boolean;
  /** The import deletes the settings that the file lacks. */
  readonly prune?: boolean;
};

export type ParsedConfigFile = { readonly settings: Settings; readonly warnings: readonly string[] };

const FORMAT_OF_EXTENSION: ReadonlyMap<string, ConfigFormat> = new Map([
  ...CONFIG_FORMATS.map((format) => [format, format] as const),
  ['yml', 'yaml'],
  ['jsonc', 'json'],
]);

/** By the last known extension, so that `.env.production` and `values.yaml.example` are recognised. */
export function formatOfFileName(path: string): ConfigFormat | undefined {
  const extensions = (path.split(/[\\/]/).at(-1) ?? '').toLowerCase().split('.').slice(1);
  return extensions.map((extension) => FORMAT_OF_EXTENSION.get(extension)).findLast((format) => format !== undefined);
}

/**
 * Reads the settings of a file.
 * @param current the namespace's settings. They decide what a format leaves open, so that importing an export changes nothing.
 * @throws ConfigFileError
 */
export function readConfigFile(
  { name, format, bytes, documents, depth, hidesValues, prune = false }: ConfigFile,
  current: Settings,
): ParsedConfigFile {
  const file = new SourceFile(name, bytes, format === 'properties', hidesValues);
  if (documents !== undefined && format !== 'yaml') throw file.error('only YAML files have documents to choose from');
  const settingsOf = (tree: Tree): Settings => {
    const settings = flatten(file, tree, current, depth);
    for (const [key, value] of settings) {
      warnOfTypeChange(file, { key, held: current.get(key), value });
      warnOfEscapedPath(file, key, value);
    }
    return settings;
  };
  const readers: Record<ConfigFileFormat, () => Settings> = {
    json: () => settingsOf(readJson(file)),
    yaml: () => settingsOf(readYaml(file, documents)),
    toml: () => settingsOf(readToml(file)),
    flagd: () => flatten(file, checkedTree(file, readYaml(file, documents)['flags'], 0), current, 1),
    env: () => readEnv(file, current),
    properties: () => readProperties(file, current),
  };
  const settings = readers[format]();
  warnOfClashes(file, settings, prune ? new Map([...current].filter(([key]) => settings.has(key))) : current);
  return { settings, warnings: file.warnings };
}

/** Reads one JSON value of any type. @throws ConfigFileError */
export function readJsonFile(
  name: string,
  bytes: Uint8Array,
): { readonly value: unknown; readonly warnings: readonly string[] } {
  const file = new SourceFile(name, bytes, false, Buffer.from(bytes).includes('"secret"'));
  const value = readJsonValue(file);
  if (value === undefined) throw file.error('the file is empty');
  // As plain objects, which the SDK expects.
  return { value: JSON.parse(JSON.stringify(value)), warnings: file.warnings };
}

/** The same settings always give the same text. @throws ConfigFileError */
export function writeConfigFile(settings: Settings, format: ConfigFileFormat, names: EnvNames = 'variable'): string {
  switch (format) {
    case 'json':
      return writeJson(nest(settings));
    case 'flagd':
      return writeJson({ flags: Object.fromEntries(settings) });
    case 'yaml':
      return writeYaml(nest(settings));
    case 'toml':
      return writeToml(nest(settings));
    case 'env':
      return writeEnv(settings, names);
    case 'properties':
      return writeProperties(settings);
  }
}
