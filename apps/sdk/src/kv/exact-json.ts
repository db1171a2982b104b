import { kindOf } from '../options/kind-of.js';

import { MAX_JSON_DEPTH } from '@latchkey/contracts';
import { InvalidArgumentError } from '../errors/latchkey-error.js';

/**
 * The most digits that a double is printed with. Some languages always print 17 (0.10000000000000001), so a fraction
 * with more was never a double.
 */
const DOUBLE_DIGITS = 17;
const MAY_BE_INEXACT = /[\d.]{16}|\d[eE]/;

/** Marks what stands in the place of a secret that was not revealed, and holds the error's message. */
export const WITHHELD_FIELD = 'latchkey:withheld';

const ADVICE: Readonly<Record<string, string>> = {
  Set: 'pass [...set]',
  Map: 'pass Object.fromEntries(map)',
  BigInt: 'pass it as a string',
  Promise: 'await it first',
  Uint8Array: 'pass it as a base64 string',
};

/**
 * `JSON.stringify` that refuses what it would otherwise drop or replace. `toJSON` is honoured, and an undefined property is omitted.
 * @throws InvalidArgumentError naming the place in the value and how to pass it instead
 */
export function stringifyExactly(root: unknown, field: string): string {
  const parents: { readonly object: unknown; readonly path: string }[] = [];
  function check(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
    while (parents.length > 0 && parents.at(-1)?.object !== this) parents.pop();
    const parent = parents.at(-1);
    const inArray = Array.isArray(this);
    if (value === undefined && parent !== undefined && !inArray) return value;
    const path = parent === undefined ? field : parent.path + (inArray ? `[${key}]` : `.${key}`);
    const problem = value === null && kindOf(this[key]) === 'Date' ? 'is an invalid Date' : problemOf(value);
    if (problem !== null) throw invalid(`${path} ${problem}`, field);
    if (typeof value !== 'object' || value === null) return value;
    if (parents.some(({ object }) => object === value)) throw invalid(`${path} is a circular reference`, field);
    if (parents.push({ object: value, path }) > MAX_JSON_DEPTH)
      throw invalid(`${field} is nested deeper than ${MAX_JSON_DEPTH} levels`, field);
    return value;
  }
  try {
    return JSON.stringify(root, check);
  } catch (cause) {
    if (cause instanceof InvalidArgumentError) throw cause;
    throw new InvalidArgumentError(`${field} cannot be written as JSON`, { details: { field }, cause });
  }
}

/** @throws SyntaxError for text that is not JSON, or has a number that JavaScript would read as another one */
export function parseExactly(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (!MAY_BE_INEXACT.test(text)) return value;
  const withoutStrings = text.replace(/\\./g, '').replace(/"[^"]*"/g, '');
  for (const [literal] of withoutStrings.matchAll(/\d[\d.eE+-]*/g)) {
    if (!fitsDouble(literal))
      throw new SyntaxError(`${literal.slice(0, 40)} does not fit a JavaScript number; read the value as text`);
  }
  return value;
}

function problemOf(value: unknown): string | null {
  const kind = kindOf(value);
  switch (kind) {
    case 'Null':
    case 'String':
    case 'Boolean':
    case 'Array':
    case 'Module':
      return null;
    case 'Object':
      return Object.hasOwn(Object(value), WITHHELD_FIELD) ? `was withheld: ${Object(value)[WITHHELD_FIELD]}` : null;
    case 'Undefined':
      return 'is undefined, which JSON cannot hold; pass null';
    case 'Number':
      return Number.isFinite(Number(value))
        ? null
        : `is ${Number(value)}, which JSON cannot hold; pass a string or null`;
    default:
      return `is of type ${kind}, which JSON cannot hold; ${ADVICE[kind] ?? 'pass a plain object, array or string'}`;
  }
}

function fitsDouble(literal: string): boolean {
  const number = Number(literal);
  if (!Number.isFinite(number)) return false;
  const digits = significantDigits(literal);
  if (digits === significantDigits(String(number))) return true;
  return /[.eE]/.test(literal) && digits === significantDigits(number.toPrecision(DOUBLE_DIGITS));
}

function significantDigits(literal: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(literal.replace(/\.|[eE].*/g, ''))?.[0] ?? '';
}

function invalid(message: string, field: string): InvalidArgumentError {
  return new InvalidArgumentError(message, { details: { field } });
}
