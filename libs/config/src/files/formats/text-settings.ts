import { alteredText, findInexactNumber, isExactNumber, isNestedTooDeep } from '@latchkey/contracts';
import { visit } from 'jsonc-parser';
import { warnOfTypeChange } from '../import-effects.js';
import type { Settings } from '../settings-tree.js';
import type { Position, SourceFile } from '../source-file.js';

/** One entry of a format whose values are all text. */
export type TextEntry = { readonly key: string; readonly text: string; readonly position: Position };

export const textOf = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));

/** A warning for a comment that the format does not allow after a value. */
export function trailingComment(key: string, value: string): string | null {
  const [, mark] = /[ \t](#|;|\/\/)[ \t]/.exec(value) ?? [];
  return mark === undefined
    ? null
    : `"${mark}" and the text after it are part of the value of ${key}; put a comment on its own line, after "#"`;
}

/** Values are strings, except that an existing setting keeps its JSON type where the text allows it. */
export function settingsOfEntries(file: SourceFile, entries: Iterable<TextEntry>, current: Settings): Settings {
  const settings = new Map<string, unknown>();
  for (const { key, text, position } of entries) {
    if (key === '') throw file.error('the key is empty', position);
    const held = current.get(key);
    const value = file.syncedKeys?.has(key) === true ? text : typedLike(file.samples.get(key) ?? held, text);
    warnOfTypeChange(file, { key, held, value }, position);
    // A version such as 1.10 looks like a number.
    if (typeof value === 'number' && String(value) !== text.trim()) {
      const change = file.quote(`${text.trim()} is stored as ${value}`, 'its spelling changes');
      file.alters(
        `${JSON.stringify(key)} is a number, so ${change}; to keep the text, ${file.advice('first store it with config set --string', 'write the file as YAML, with that value in quotes')}`,
        position,
        () => alteredText(text.trim(), value, value) !== null,
      );
    }
    if (typeof value === 'object') checkNumbersWithin(file, { key, text, position });
    file.locate(position, () => [key]);
    // Not a matter of spelling: an edit of the earlier line changes nothing.
    if (settings.has(key)) file.warn(`${JSON.stringify(key)} is given again; the last value is used`, position);
    settings.set(key, value);
  }
  return settings;
}

/** Reports the numbers of a list or an object that are spelt differently when stored, as 18.20 is. */
function checkNumbersWithin(file: SourceFile, { key, text, position }: TextEntry): void {
  const memberOf = (held: unknown, name: PropertyKey): unknown =>
    Object(held)[name] ?? (Array.isArray(held) ? held.at(-1) : undefined);
  visit(text, {
    onLiteralValue: (value, offset, length, ...[, , pathOf]) => {
      const literal = text.slice(offset, offset + length);
      if (typeof value !== 'number' || String(value) === literal) return;
      const [change, path] = [
        file.quote(`${literal} is stored as ${value}`, 'a number changes its spelling'),
        pathOf(),
      ];
      file.alters(
        `in ${JSON.stringify(key)}, ${change}; put it in double quotes to store it as text`,
        position,
        (held) => alteredText(literal, value, path.reduce(memberOf, held)) !== null,
      );
    },
  });
}

/** A decimal number without leading zeros, which could indicate an octal number or a code. */
const DECIMAL = /^[+-]?((0|[1-9]\d*)(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;

export function typedLike(held: unknown, text: string): unknown {
  if (held === undefined || typeof held === 'string') return text;
  const word = text.trim();
  if (typeof held === 'number') return DECIMAL.test(word) && isExactNumber(word) ? Number(word) : text;
  if (typeof held === 'boolean') {
    if (/^(true|yes|on|1)$/i.test(word)) return true;
    return /^(false|no|off|0)$/i.test(word) ? false : text;
  }
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && !isNestedTooDeep(value) && findInexactNumber(text) === null ? value : text;
  } catch {
    return text;
  }
}
