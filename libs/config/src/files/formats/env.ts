import { parse } from 'dotenv';
import type { EnvNames } from '@latchkey/contracts';
import { ConfigFileError, refuseLoneSurrogate } from '../config-file-error.js';
import { sortedEntries, type Settings } from '../settings-tree.js';
import type { SourceFile } from '../source-file.js';
import { exportedNames, withExistingKeys } from './env-names.js';
import { barePitfall, isAltered, quotedPitfall } from './env-pitfalls.js';
import { settingsOfEntries, textOf, type TextEntry } from './text-settings.js';

const QUOTES = ["'", '"', '`'];
const NOTHING = /^\s*(#.*)?$/s;
const ASSIGNMENT = /^\s*(?:export\s+)?([\w.-]+)(?:\s*=|:\s)\s*/;

export const readEnv = (file: SourceFile, current: Settings): Settings =>
  settingsOfEntries(file, withExistingKeys(file, [...entriesOf(file)], [...current.keys()]), current);

export function writeEnv(settings: Settings, names: EnvNames): string {
  const nameOf = exportedNames(settings.keys(), names);
  const keys = new Map<string, string>();
  const lines = sortedEntries(settings).map(([key, value]) => {
    const name = nameOf(key);
    if (keys.has(name))
      throw new ConfigFileError(
        `${JSON.stringify(keys.get(name))} and ${JSON.stringify(key)} would both be named ${name}; export in another format`,
      );
    keys.set(name, key);
    return `${name}=${literalOf(key, textOf(value))}\n`;
  });
  return lines.sort().join('');
}

const valueOf = (literal: string): string => parse(`VALUE=${literal}`)['VALUE'] ?? '';

/** Splits the file into assignments first, because dotenv skips what it cannot read. */
function* entriesOf(file: SourceFile): Generator<TextEntry> {
  const { text } = file;
  const endOfLine = (from: number): number => (text.includes('\n', from) ? text.indexOf('\n', from) : text.length);
  for (let position = 0, end = 0; position < text.length; position = end + 1) {
    end = endOfLine(position);
    const line = text.slice(position, end);
    if (NOTHING.test(line)) continue;
    const [head, key] = ASSIGNMENT.exec(line) ?? [];
    if (head === undefined || key === undefined)
      throw file.error('expected NAME=value, with a name of letters, digits, "_", "." and "-"', position);
    const start = position + head.length;
    let pitfall: string | null;
    if (QUOTES.includes(text.charAt(start))) {
      const close = closingQuote(text, start);
      if (close === -1) throw file.error(`the value of ${key} has no closing quote`, position);
      end = endOfLine(close);
      if (!NOTHING.test(text.slice(close + 1, end)))
        throw file.error(`the value of ${key} lacks its closing quote, or has text after it`, position);
      pitfall = quotedPitfall(key, text.slice(start, close + 1), text.slice(close + 1, end));
    } else if (
      file.hidesValues &&
      /^-----BEGIN .*\n[A-Za-z\d+/]+=+(\n|$)/.test(text.slice(start, endOfLine(end + 1)))
    ) {
      // The next line would become a key, which no mask can hide.
      throw file.error(`the value of ${key} goes on in the next lines; put it in quotes`, position);
    } else pitfall = barePitfall(key, head, text.slice(start, end));
    if (pitfall !== null) file[isAltered(text.slice(start, end)) ? 'alters' : 'warn'](pitfall, position);
    yield { key, text: valueOf(text.slice(start, end)), position };
  }
}

/** A quote after a backslash closes the value only at the end of a line, as in `'C:\temp\'`. */
function closingQuote(text: string, start: number): number {
  const quote = text.charAt(start);
  const closing = new RegExp(`(?<!\\\\)${quote}|${quote}[ \\t]*$`, 'gm');
  closing.lastIndex = start + 1;
  return closing.exec(text)?.index ?? -1;
}

/** The format has no escape for quotes. Double quotes are used only where a shell would expand nothing in them. */
function literalOf(key: string, text: string): string {
  if (/^[\w./:@,+-]*$/.test(text)) return text;
  refuseLoneSurrogate(key, text);
  const literal = [
    ...(/['\0]/.test(text) ? [] : [`'${text}'`]),
    ...(/["$`\\\0]/.test(text) ? [] : [`"${text.replaceAll('\r', '\\r')}"`]),
  ].find((candidate) => valueOf(candidate) === text);
  if (literal !== undefined) return literal;
  throw new ConfigFileError(
    `the value of ${JSON.stringify(key)} cannot be quoted safely in a .env file; export in another format`,
  );
}
