import { FLAG_FIELDS } from '@latchkey/config/rules';
import { ConfigFileError } from '../config-file-error.js';
import { MAX_EXPANDED_CHARACTERS, MAX_FILE_DEPTH } from '../limits.js';
import { isMask, isTree, sortedEntries, type Settings, type Tree } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';
import { writeJson } from './json.js';

const SECTIONS: readonly string[] = ['$schema', '$evaluators', 'metadata', 'flags'];
const SCHEMA_URL = 'https://flagd.dev/schema/v0/flags.json';

export const isFlagState = (value: unknown): boolean => value === 'ENABLED' || value === 'DISABLED';
const isFlag = (value: unknown): value is Tree =>
  isTree(value) && isFlagState(value['state']) && isTree(value['variants']);

/** @param hasFlagsFolder the namespace has keys or a schema under `flags/`, so its own export has that section too */
export function looksLikeFlagd(root: Tree, hasFlagsFolder: () => boolean): boolean {
  const { $schema, $evaluators, flags } = root;
  if (typeof flags !== 'object' || flags === null) return false;
  if (isTree($evaluators) || (typeof $schema === 'string' && $schema.includes('flagd'))) return true;
  const hasOnlySections = Object.keys(root).every((name) => SECTIONS.includes(name));
  return hasOnlySections && Object.values(flags).some(isFlag) && !hasFlagsFolder();
}

/** One setting per flag, under the flag's own key, with the shared rules and metadata copied into it. @throws ConfigFileError */
export function readFlagd(file: SourceFile, root: Tree): Settings {
  const [evaluators, metadata] = [mapAt(file, root, '$evaluators'), mapAt(file, root, 'metadata')];
  const inline = inliner(file, evaluators);
  const settings = new Map<string, unknown>();
  for (const [key, flag] of flagEntries(file, root['flags'])) {
    const name = `the flag ${JSON.stringify(key)}`;
    if (key === '') throw file.error('a flag has an empty key');
    if (settings.has(key))
      throw file.error(`${name} is given twice; ${file.advice('import each flag set into its own namespace')}`);
    if (isMask(flag)) {
      settings.set(key, flag);
      continue;
    }
    if (!isTree(flag) || !isTree(flag['variants'])) throw file.error(`${name} needs a map of variants`);
    if (!isFlagState(flag['state'])) throw file.error(`${name} needs a state, ENABLED or DISABLED`);
    for (const field of Object.keys(flag).filter((each) => !FLAG_FIELDS.includes(each)))
      file.warn(
        `${name} has the unknown field ${file.quote(JSON.stringify(field))}, for which the provider refuses it`,
      );
    const value = { ...flag };
    if ('targeting' in flag) value['targeting'] = inline(flag['targeting'], name);
    if (Object.keys(metadata).length > 0)
      value['metadata'] = inline({ ...metadata, ...mapAt(file, flag, 'metadata', ` of ${name}`) }, name);
    settings.set(key, JSON.parse(JSON.stringify(value)));
  }
  for (const name of Object.keys(root))
    if (!SECTIONS.includes(name)) file.warn(`${JSON.stringify(name)} is not part of flagd's format, and is ignored`);
  return settings;
}

function mapAt(file: SourceFile, parent: Tree, name: string, owner: string = ''): Tree {
  const value = parent[name] ?? {};
  if (!isTree(value)) throw file.error(`"${name}"${owner} must be a map`);
  return value;
}

function flagEntries(file: SourceFile, flags: unknown): readonly (readonly [string, unknown])[] {
  if (isTree(flags)) return Object.entries(flags);
  if (!Array.isArray(flags)) throw file.error('a flagd file needs a map or list "flags" at the top level');
  return flags.map((item: unknown, index) => {
    const { key, ...flag } = isTree(item) ? item : { key: undefined };
    if (typeof key !== 'string') throw file.error(`item ${index + 1} of "flags" needs a "key" that is text`);
    return [key, flag];
  });
}

/** Replaces each `{ "$ref": name }`. Shared rules can make a small file huge, so all calls count against one limit. */
function inliner(file: SourceFile, evaluators: Tree): (rule: unknown, flag: string) => unknown {
  let characters = 0;
  const expand = (rule: unknown, flag: string, path: readonly string[], depth: number): unknown => {
    characters += 1 + (typeof rule === 'string' ? rule.length : 0);
    if (characters > MAX_EXPANDED_CHARACTERS)
      throw file.error(
        `at ${flag}, $evaluators and metadata expand to more than ${MAX_EXPANDED_CHARACTERS} characters`,
      );
    if (typeof rule !== 'object' || rule === null) return rule;
    if (depth > MAX_FILE_DEPTH)
      throw file.error(`with $evaluators inlined, ${flag} is nested deeper than ${MAX_FILE_DEPTH} levels`);
    if (!isTree(rule)) return Object.values(rule).map((item) => expand(item, flag, path, depth + 1));
    const members = Object.entries(rule);
    for (const [name] of members) characters += name.length;
    if (!Object.hasOwn(rule, '$ref'))
      return Object.fromEntries(members.map(([name, member]) => [name, expand(member, flag, path, depth + 1)]));
    const name = rule['$ref'];
    if (typeof name !== 'string' || members.length > 1)
      throw file.error(`${flag} has a $ref that is not of the form {"$ref": "name"}`);
    const chain = [...path, name];
    if (path.includes(name) || !Object.hasOwn(evaluators, name)) {
      const shown = file.quote(chain.map((each) => JSON.stringify(each)).join(' -> '), 'a rule');
      throw file.error(`${flag} refers to ${shown}, which ${path.includes(name) ? 'is a cycle' : '$evaluators lacks'}`);
    }
    return expand(evaluators[name], flag, chain, depth + 1);
  };
  return (rule, flag) => expand(rule, flag, [], 2);
}

/** @throws ConfigFileError */
export function writeFlagd(settings: Settings): string {
  const flags = sortedEntries(settings);
  const [other] = flags.find(([, value]) => !isFlag(value) && !isMask(value)) ?? [];
  if (other !== undefined)
    throw new ConfigFileError(`${JSON.stringify(other)} is not a whole flag, so flagd cannot read it; export as json`);
  return writeJson({ $schema: SCHEMA_URL, flags: Object.fromEntries(flags) });
}
