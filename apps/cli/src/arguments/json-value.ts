import { isExactNumber } from '@latchkey/contracts';
import { visit } from 'jsonc-parser';
import { usageError } from '../cli-error.js';

const MEANT_AS_JSON = /^\s*[[{"]/;
/** An IPv6 address, or a word in brackets that text follows, as in `[INFO] up` and `{name} has joined`. */
const BRACKETED_TEXT = /^\[[\da-f]*:[\da-f]*:[\w:.%]*\]$|^(\[[^[\]{}",]+\]|\{+[^[\]{}",:]+\}+)\s*[^\s,;\]}]/i;
const AS_STRING = 'use --string to store it as text';

/**
 * Parses a command-line value: JSON if it is valid JSON (`100`, `true`, `{"a":1}`), otherwise the text itself (`hello`).
 * @param note told when a number keeps its value but not its spelling, as the version `1.10` would
 * @throws CliError (usage) for malformed JSON, and for JSON that parsing would change
 */
export function parseValue(text: string, asText: boolean, note: (line: string) => void = () => undefined): unknown {
  if (asText) return text;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // The text may hold a password.
    if (MEANT_AS_JSON.test(text) && !BRACKETED_TEXT.test(text))
      throw usageError(`the value is not valid JSON (${AS_STRING}); check its quotes and commas`);
    return text;
  }
  const fix = typeof value === 'number' ? AS_STRING : 'put it in double quotes, or use --string for the whole value';
  const numbers = numberLiterals(text).map(({ literal }) => literal);
  const inexact = numbers.find((literal) => !isExactNumber(literal));
  if (inexact !== undefined) throw usageError(`${inexact} cannot be stored exactly as a number; ${fix}`);
  const stored = (literal: string): string => String(Number(literal));
  const respelled = numbers.find((literal) => stored(literal) !== literal);
  if (respelled !== undefined) note(`latchkey: note: ${respelled} is read as the number ${stored(respelled)}; ${fix}`);
  return value;
}

type NumberLiteral = { readonly literal: string; readonly path: readonly (string | number)[] };

/** The numbers of valid JSON, as written. @throws CliError (usage) for a duplicate key, of which parsing keeps only the last */
export function numberLiterals(json: string): readonly NumberLiteral[] {
  const literals: NumberLiteral[] = [];
  const keys: Set<string>[] = [];
  try {
    visit(json, {
      onObjectBegin: () => void keys.push(new Set()),
      onObjectEnd: () => void keys.pop(),
      onObjectProperty: (key) => {
        if (keys.at(-1)?.has(key) === true) throw usageError(`duplicate key ${JSON.stringify(key)} in the value`);
        keys.at(-1)?.add(key);
      },
      onLiteralValue: (value, offset, length, ...[, , pathOf]) => {
        if (typeof value === 'number') literals.push({ literal: json.slice(offset, offset + length), path: pathOf() });
      },
    });
  } catch (error) {
    throw error instanceof RangeError ? usageError(`the value is nested too deeply; ${AS_STRING}`) : error;
  }
  return literals;
}

/** For people: text as it is, everything else as JSON. */
export function showValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
