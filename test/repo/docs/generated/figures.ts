import { Environment } from '../../../../apps/server/src/settings/environment.js';
import { table } from './markdown.js';

/** A number of the product, and how a page spells it. */
export type Figure = { readonly value: number; readonly text: string };

/** A row of a table of limits. */
export type Limit = { readonly cells: readonly string[]; readonly figures: readonly number[] };

/** An error code or an environment variable. */
const NAME = /\b[A-Z][A-Z_]{7,}\b/g;
const DAY_MS = 86_400_000;

export const defaults = new Environment();

export const count = (value: number): string => value.toLocaleString('en-US', { maximumFractionDigits: 20 });

export function size(bytes: number): Figure {
  const [unit, name] = bytes >= 2 ** 20 ? [2 ** 20, 'MiB'] : [2 ** 10, 'KiB'];
  return { value: bytes, text: `${count(bytes / unit)} ${name}` };
}

export function time(ms: number): Figure {
  const inUnit = (unitMs: number, name: string): Figure => ({ value: ms, text: `${count(ms / unitMs)} ${name}` });
  if (ms > DAY_MS) return inUnit(DAY_MS, 'days');
  if (ms >= DAY_MS / 24) return inUnit(DAY_MS / 24, 'h');
  return ms >= 1_000 ? inUnit(1_000, 's') : inUnit(1, 'ms');
}

/** For one figure that several parts define. @throws Error if they disagree */
export function same(first: number, ...others: readonly number[]): number {
  if (others.some((other) => other !== first))
    throw new Error(`the manual has one figure for ${[first, ...others].join(', ')}; make them equal or split the row`);
  return first;
}

/** The tag of a row whose cells are separated by ` | `. Error codes and variables become code spans. */
export function limit(texts: TemplateStringsArray, ...values: readonly (number | Figure)[]): Limit {
  const figures = values.map((value) => (typeof value === 'number' ? { value, text: count(value) } : value));
  const row = texts.map((text, index) => text + (figures[index]?.text ?? '')).join('');
  return { cells: row.replace(NAME, '`$&`').split(' | '), figures: figures.map(({ value }) => value) };
}

export function limitTable(
  limits: readonly Limit[],
  headings: readonly string[] = ['Scope', 'Limit', 'Value', 'When exceeded'],
): string {
  return table(
    headings,
    limits.map(({ cells }) => cells),
  );
}
