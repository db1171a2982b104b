import { CONFIG_FORMATS, type ConfigFileFormat, type ConfigFormat, type EnvNames } from '@latchkey/contracts';
import { readEnv, writeEnv } from './formats/env.js';
import { looksLikeFlagd, readFlagd, writeFlagd } from './formats/flagd.js';
import { readJson, readJsonValue, writeJson } from './formats/json.js';
import { readProperties, writeProperties } from './formats/properties.js';
import { readToml, writeToml } from './formats/toml.js';
import { readYaml } from './formats/yaml.js';
import { writeYaml } from './formats/yaml-writer.js';
import { warnOfClashes, warnOfEscapedPath, warnOfTypeChange } from './import-effects.js';
import { SecretMarks } from './secret-marks.js';
import { flatten, isMask, isTree, nest, type Settings, type Tree } from './settings-tree.js';
import { SourceFile } from './source-file.js';
import { replacedKeys, warnOfKeptFlagFields, warnOfPlainImport } from './split-values.js';
import { WholeValues, withObjects, type NamespaceSchemas } from './whole-values.js';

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
  /** Given for a sync: the stored keys that an earlier file has made. They have no say in how this one is read. */
  readonly syncedKeys?: readonly string[] | undefined;
  /** Given for a sync: stored keys that are read as if they held these values. */
  readonly samples?: readonly (readonly [key: string, value: unknown])[] | undefined;
};

export type ParsedConfigFile = {
  readonly settings: Settings;
  /** Stored keys to delete, because the file gives the object that they are fields of. */
  readonly replacedKeys: readonly string[];
  /** The settings that the file lists as secret. Absent if there are none. */
  readonly markedKeys?: readonly string[];
  readonly warnings: readonly string[];
  /** Those of the warnings that are about text which is not stored as typed. Absent if there are none. */
  readonly alterations?: readonly string[];
};

type NamespaceRules = {
  readonly schemas?: NamespaceSchemas;
  readonly secretKeys?: readonly string[];
  /** The whole value of a stored key, if `current` has only its outline. */
  readonly storedAt?: (key: string) => unknown;
  /** Whether the namespace has this value already, in the setting `key` or in the field of it that `fields` lead to. */
  readonly isUnchanged?: ((key: string, fields: readonly string[], value: unknown) => boolean) | undefined;
};
type PlainImport = {
  readonly tree: Tree;
  readonly settings: Settings;
  readonly current: Settings;
  readonly schemas: NamespaceSchemas;
};

const NO_SCHEMAS: NamespaceSchemas = { stanceAt: () => 'silent', hasSchemaBelow: () => false, accepts: () => true };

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
  { name, format, bytes, documents, depth, prefix = '', hidesValues, prune = false, syncedKeys, samples }: ConfigFile,
  current: Settings,
  { schemas = NO_SCHEMAS, secretKeys = [], storedAt = (key) => current.get(key), isUnchanged }: NamespaceRules = {},
): ParsedConfigFile {
  const file = new SourceFile(name, bytes, hidesValues);
  file.syncedKeys = syncedKeys === undefined ? null : new Set(syncedKeys);
  file.samples = new Map(samples);
  const areFlags = format === 'flagd';
  const syntax = areFlags ? flagdSyntax(name, file) : format;
  if (documents !== undefined && syntax !== 'yaml') throw file.error('only YAML files have documents to choose from');
  if (depth !== undefined && !['json', 'yaml', 'toml'].includes(format))
    throw file.error(`a depth applies only to the formats json, yaml and toml, not to ${format}`);
  const shaping = syncedKeys
    ? new Map([...current, ...file.samples].filter(([key]) => file.syncedKeys?.has(key) !== true))
    : current;
  const whole = new WholeValues(file, { current: shaping, schemas, prefix, depth: depth ?? Infinity });
  const marks = new SecretMarks(file);
  const settingsOf = (given: Tree): Settings => {
    const tree = marks.takeFrom(given);
    const settings = areFlags ? readFlagd(file, tree) : flatten(file, tree, (key, map) => whole.keeps(key, map));
    if (!areFlags) hintAtFlagd(file, name, { tree, settings, current, schemas });
    for (const [key, value] of settings) {
      warnOfTypeChange(file, { key, held: current.get(key), value });
      warnOfEscapedPath(file, key, value);
    }
    return settings;
  };
  const readers: Record<ConfigFormat, () => Settings> = {
    json: () => settingsOf(readJson(file)),
    yaml: () => settingsOf(readYaml(file, documents)),
    toml: () => settingsOf(readToml(file)),
    env: () => withObjects(readEnv(file, current), schemas),
    properties: () => withObjects(readProperties(file, current), schemas),
  };
  const settings = readers[syntax]();
  const wholeKeys = areFlags ? new Set(settings.keys()) : whole.atDepth;
  const replaced = replacedKeys({ settings, current, wholeKeys, secretKeys: new Set(secretKeys), areFlags });
  const kept = new Map(prune ? [...current].filter(([key]) => settings.has(key)) : current);
  for (const key of replaced) kept.delete(key);
  warnOfKeptFlagFields(file, settings, kept);
  // Clashes do not matter for flags: the OpenFeature provider keeps nested flags apart, and none is read as a variable.
  if (areFlags) warnOfPlainImport(file, settings, kept);
  else warnOfClashes(file, settings, kept);
  const markedKeys = marks.among(settings, secretKeys);
  const alterations = file.alterations(heldValues(current, storedAt));
  return {
    settings,
    replacedKeys: replaced,
    ...(alterations.length > 0 && { alterations }),
    ...(markedKeys.length > 0 && { markedKeys }),
    warnings:
      isUnchanged === undefined ? file.warnings() : warningsOfChanges(file, settings, { isUnchanged, areFlags }),
  };
}

/** Finds the stored value at a path, also within a list or an object. A new item of a list is compared with the last one, unless that is an object. */
function heldValues(current: Settings, storedAt: (key: string) => unknown): (path: readonly string[]) => unknown {
  let last: { readonly key: string; readonly value: unknown } | undefined;
  const memberOf = (value: unknown, name: string): unknown => {
    if (!Array.isArray(value)) return isTree(value) ? value[name] : undefined;
    return value[Number(name)] ?? (isTree(value.at(-1)) ? undefined : value.at(-1));
  };
  return (path) => {
    const end = path.findLastIndex((_, at) => current.has(path.slice(0, at + 1).join('/'))) + 1;
    if (end === 0) return undefined;
    const key = path.slice(0, end).join('/');
    if (last?.key !== key) last = { key, value: storedAt(key) };
    return path.slice(end).reduce(memberOf, last.value);
  };
}

function warningsOfChanges(
  file: SourceFile,
  settings: Settings,
  {
    isUnchanged,
    areFlags,
  }: { readonly isUnchanged: NonNullable<NamespaceRules['isUnchanged']>; readonly areFlags: boolean },
): readonly string[] {
  const isFileUnchanged = [...settings].every(([key, value]) => isUnchanged(key, [], value));
  const isSpelling = (given: readonly string[] | undefined): boolean => {
    if (given === undefined) return false;
    const path = areFlags && given[0] === 'flags' ? given.slice(1) : given;
    const end = path.findLastIndex((_, at) => settings.has(path.slice(0, at + 1).join('/'))) + 1;
    const key = path.slice(0, end).join('/');
    // A place such as flagd's `$evaluators` may be part of any setting.
    return end === 0 ? isFileUnchanged : isUnchanged(key, path.slice(end), settings.get(key));
  };
  return file.warnings((path) => !isSpelling(path));
}

function flagdSyntax(name: string, { text }: SourceFile): 'json' | 'yaml' {
  return formatOfFileName(name) !== 'yaml' && /^\s*[{/]/.test(text) ? 'json' : 'yaml';
}

/** Suggests the flagd format: in a warning, or in an error if a schema would refuse the import and so hide it. @throws ConfigFileError */
function hintAtFlagd(file: SourceFile, name: string, { tree, settings, current, schemas }: PlainImport): void {
  const hasFlagsFolder = (): boolean =>
    schemas.hasSchemaBelow('flags') || [...current.keys()].some((key) => key.startsWith('flags/'));
  if (!looksLikeFlagd(tree, hasFlagsFolder)) return;
  const renamed = name.replace(/\.\w+$/, `.flagd.${formatOfFileName(name) === 'yaml' ? 'yaml' : 'json'}`);
  const hint = `this looks like a flagd file; ${file.advice('use --format flagd', `rename it to ${renamed}`)} to store each flag as one setting under its own key`;
  const [refused] = [...settings].find(([key, value]) => !isMask(value) && !schemas.accepts(key, value)) ?? [];
  if (refused !== undefined) throw file.error(`the schema refuses ${JSON.stringify(refused)}: ${hint}`);
  file.warn(hint);
}

/** Reads one JSON value of any type. @throws ConfigFileError */
export function readJsonFile(
  name: string,
  bytes: Uint8Array,
): { readonly value: unknown; readonly warnings: readonly string[] } {
  const file = new SourceFile(name, bytes, Buffer.from(bytes).includes('"secret"'));
  const value = readJsonValue(file);
  if (value === undefined) throw file.error('the file is empty');
  // As plain objects, which the SDK expects.
  return { value: JSON.parse(JSON.stringify(value)), warnings: file.warnings() };
}

/** The same settings always give the same text. @throws ConfigFileError */
export function writeConfigFile(settings: Settings, format: ConfigFileFormat, names: EnvNames = 'variable'): string {
  switch (format) {
    case 'json':
      return writeJson(nest(settings));
    case 'flagd':
      return writeFlagd(settings);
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
