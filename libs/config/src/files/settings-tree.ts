import { SECRET_MASK } from '@latchkey/contracts';
import { MAX_EXPANDED_CHARACTERS, MAX_FILE_DEPTH } from './limits.js';
import type { SourceFile } from './source-file.js';

/** JSON values by their keys within one namespace. */
export type Settings = ReadonlyMap<string, unknown>;
export type Tree = Record<string, unknown>;

export const isTree = (value: unknown): value is Tree =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Replaces a secret in an export. Unlike the mask `********`, it is unlikely to be a real value. */
export const SECRET_PLACEHOLDER = '<latchkey:secret>';
export const isMask = (value: unknown): boolean => value === SECRET_PLACEHOLDER || value === SECRET_MASK;

/** An empty prototype. V8 stores an object without any prototype as a hash table, which takes three times the memory. */
const NO_MEMBERS = Object.freeze(Object.create(null) as object);

/** Inherits nothing, so that `__proto__` is a key like any other. */
export const emptyTree = (): Tree => Object.create(NO_MEMBERS) as Tree;

export const sortedEntries = (settings: Settings): [string, unknown][] =>
  [...settings].sort(([a], [b]) => (a < b ? -1 : 1));

/** Checks what a parser returned. YAML aliases can make a small file huge or circular. @throws ConfigFileError */
export function checkedTree(file: SourceFile, root: unknown, offset: number): Tree {
  if (!isTree(root)) throw file.error('the top level must be a map of keys to values', offset);
  let characters = 0;
  const visit = (value: unknown, depth: number): void => {
    characters += 1 + (typeof value === 'string' ? value.length : 0);
    if (characters > MAX_EXPANDED_CHARACTERS)
      throw file.error(`the values expand to more than ${MAX_EXPANDED_CHARACTERS} characters`, offset);
    if (typeof value !== 'object' || value === null) return;
    if (depth > MAX_FILE_DEPTH) throw file.error(`nested deeper than ${MAX_FILE_DEPTH} levels`, offset);
    // Not `Object.entries`, which for a long list takes ten times the memory of the list.
    if (Array.isArray(value)) for (const item of value) visit(item, depth + 1);
    else
      for (const [name, child] of Object.entries(value)) {
        characters += name.length;
        visit(child, depth + 1);
      }
  };
  visit(root, 1);
  return root;
}

/** Turns nested maps into `a/b/c` keys. */
export function flatten(file: SourceFile, root: Tree, isOneValue: (key: string, map: Tree) => boolean): Settings {
  const settings = new Map<string, unknown>();
  const add = (key: string, value: unknown): void => {
    if (key === '') throw file.error('a key at the top level is empty');
    if (isTree(value) && !isOneValue(key, value)) {
      for (const [name, child] of Object.entries(value)) {
        const below = `${key}/${name}`;
        // As in the export of an object with a setting below it.
        if (Object.hasOwn(root, below))
          file.warn(`${JSON.stringify(below)} is given twice; the key with slashes overrides the nested one`);
        else add(below, child);
      }
      return;
    }
    settings.set(key, JSON.parse(JSON.stringify(value)));
  };
  for (const [key, value] of Object.entries(root)) add(key, value);
  return settings;
}

/** The inverse of `flatten`. A key that cannot be nested, such as `a/b` beside `a`, keeps its slashes at the top level. */
export function nest(settings: Settings): Tree {
  const root = emptyTree();
  for (const [key, value] of sortedEntries(settings)) {
    const names = key.split('/');
    const canNest =
      names.length <= MAX_FILE_DEPTH / 2 &&
      names.every((name, depth) => name !== '' && !settings.has(names.slice(0, depth).join('/')));
    let folder = root;
    if (canNest) for (const name of names.slice(0, -1)) folder = (folder[name] ??= emptyTree()) as Tree;
    folder[canNest ? key.slice(key.lastIndexOf('/') + 1) : key] = value;
  }
  return root;
}
