import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { inputBreaks, type Schema } from './schema-breaks.js';

export type ChartSurface = { readonly values: unknown; readonly schema: Schema };

export function readChartSurface(root: string): ChartSurface {
  const read = (name: string): string => readFileSync(join(root, 'deploy/helm/latchkey', name), 'utf8');
  return { values: parse(read('values.yaml')), schema: JSON.parse(read('values.schema.json')) as Schema };
}

/** Lists changed defaults, and values that the release accepted but `current` does not. */
export function chartBreaks(released: ChartSurface, current: ChartSurface): string[] {
  return [
    ...changedDefaults('values', released.values, current.values),
    ...inputBreaks('values', released.schema, current.schema, { released: released.schema, current: current.schema }),
  ];
}

function changedDefaults(path: string, before: unknown, after: unknown): string[] {
  if (isMapping(before) && isMapping(after))
    return Object.keys(before).flatMap((name) => changedDefaults(`${path} ${name}`, before[name], after[name]));
  return isDeepStrictEqual(before, after) ? [] : [`${path}: default changed`];
}

const isMapping = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
