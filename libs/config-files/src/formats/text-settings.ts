import type { Settings } from '../settings-tree.js';
import type { Position, SourceFile } from '../source-file.js';

/** One entry of a format whose values are all text. */
export type TextEntry = { readonly key: string; readonly text: string; readonly position: Position };

export const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

/** Values are strings, except that an existing setting keeps its JSON type where the text allows it. */
export function settingsOfEntries(file: SourceFile, entries: Iterable<TextEntry>, current: Settings): Settings {
  const settings = new Map<string, unknown>();
  for (const { key, text, position } of entries) {
    if (key === '') throw file.error('the key is empty', position);
    if (settings.has(key)) file.warn(`${JSON.stringify(key)} is given again; the last value is used`, position);
    settings.set(key, typedLike(current.get(key), text));
  }
  return settings;
}

function typedLike(held: unknown, text: string): unknown {
  if (held === undefined || typeof held === 'string') return text;
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === typeof held && JSON.stringify(value) === text ? value : text;
  } catch {
    return text;
  }
}
