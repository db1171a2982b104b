import { MergedLayers } from '@latchkey/config/rules';
import type { WireRange } from '@latchkey/contracts';
import { prefixEnd } from '../../kv/key-range.js';
import type { SourcedSetting } from './config-feed.js';

type Folder = Record<string, unknown>;

/** The value at `path`, overlaid with the settings below it. */
export function objectOf(path: string, settings: readonly SourcedSetting[], namespaces: readonly string[]): unknown {
  // The value is built as a member of `root`, so that the key at `path` merges like a key at any other level.
  const root: Folder = { value: {} };
  const folders = new Set([root]);
  const folder = folderOf(path);
  // A last-known-good file of release 0.2.0 also holds settings that a later layer replaces.
  const standing = namespaces.length > 1 ? new MergedLayers(settings, namespaces).standing : settings;
  for (const { key, value } of standing.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
    if (key.startsWith(folder)) setPath({ root, folders }, ['value', ...key.slice(folder.length).split('/')], value);
    else if (key === path) root['value'] = value;
  }
  return root['value'];
}

/** The layer of the nearest setting at or above a key. A null above it holds nothing. */
export function namespaceOf(
  key: string,
  settings: readonly SourcedSetting[],
  namespaces: readonly string[],
): string | null {
  const holders = settings.filter((each) => each.key === key || (each.value !== null && isWithin(each.key, key)));
  return new MergedLayers(holders, namespaces).standing.at(-1)?.namespace ?? null;
}

/** The key prefix of the settings below `path`. The empty path stands for the whole namespace. */
export const folderOf = (path: string): string => (path === '' || path.endsWith('/') ? path : `${path}/`);

export const isWithin = (path: string, key: string): boolean => key === path || key.startsWith(folderOf(path));

/** One range for the key and its folder keeps transactions whole. It also covers siblings such as `limits-old`, which are skipped. */
export function rangeOf(keyPrefix: string, path: string): WireRange {
  const prefix = keyPrefix + folderOf(path);
  return path === folderOf(path) ? { prefix } : { from: keyPrefix + path, to: prefixEnd(prefix) };
}

/**
 * Sets the value at `path`. It modifies only the objects in `folders`, which were made for this value. Any other object
 * belongs to the code that wrote or reads the settings, and is copied.
 */
function setPath(
  { root, folders }: { readonly root: Folder; readonly folders: Set<Folder> },
  path: readonly string[],
  value: unknown,
): void {
  let node = root;
  for (const name of path.slice(0, -1)) {
    const child = Object.hasOwn(node, name) ? node[name] : undefined;
    // A plain value and a folder of the same name: the folder wins, or its settings would be lost.
    const isOwn = isRecord(child) && folders.has(child);
    const next = isOwn ? child : isRecord(child) ? { ...child } : {};
    folders.add(next);
    define(node, name, next);
    node = next;
  }
  define(node, path.at(-1) ?? '', value);
}

/** Defines an inherited name instead of assigning it, so that `__proto__` is a key like any other. */
function define(node: Folder, name: string, value: unknown): void {
  if (!(name in Object.prototype)) node[name] = value;
  else Object.defineProperty(node, name, { value, enumerable: true, configurable: true, writable: true });
}

function isRecord(value: unknown): value is Folder {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
