import { alteredText, type ConfigWarning } from '@latchkey/contracts';
import { isSecretValue, key as toKey, singleKey, type StateReader } from '@latchkey/state-machine';
import { editDistance, isFolder } from '@latchkey/config/jobs';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import { parsed } from '../settings/shadows.js';
import type { Layers } from './intended-writes.js';

const MAX_DEPTH = 16;
/** Only text and a decimal number can be altered. */
const MARKS = Buffer.from('".');

/** The present value at a key of a layer: its own, or that of a field of an object above it. A secret has none. */
export type Held = (layer: string, name: string) => unknown;

/** Parses each object once. Use it for one write only. */
export function heldValues(reader: StateReader): Held {
  const values = new Map<Uint8Array, unknown>();
  return (layer, name) => {
    const names = name.split('/');
    for (let count = names.length; count > 0; count -= 1) {
      const stored = reader.get(toKey(layer + names.slice(0, count).join('/')))?.value;
      if (stored === undefined || isSecretValue(stored)) continue;
      if (!values.has(stored)) values.set(stored, parsed(stored));
      return names.slice(count).map(textOfBytes).reduce(fieldOf, values.get(stored));
    }
    return undefined;
  };
}

const fieldOf = (value: unknown, name: string): unknown =>
  isFolder(value) && Object.hasOwn(value, name) ? value[name] : undefined;

/**
 * Finds a word such as `False` in place of a boolean, and a number such as 1.1 in place of a version, whichever client has
 * parsed them. Other text is checked where it is parsed.
 */
export function alteredValues(reader: StateReader, layers: Layers, may: Guard['may']): readonly ConfigWarning[] {
  const heldAt = heldValues(reader);
  for (const [prefix, values] of layers) {
    const others = Array.from(reader.readers.byView(prefix), ([first]) => first?.[1].prefixes ?? []).flat();
    const stack = [...new Set([prefix, ...others])];
    for (const [name, value] of values) {
      if (value === null || !MARKS.some((mark) => value.includes(mark)) || isSecretValue(value)) continue;
      const held = stack.reduce<unknown>((found, layer) => found ?? heldAt(layer, name), undefined);
      const key = textOfBytes(name);
      const message = held === undefined ? undefined : problemOf(key, parsed(value), held);
      if (message !== undefined && may({ permission: 'read', range: singleKey(toKey(prefix + name)) }))
        return [{ code: 'FILE', keys: [key], message }];
    }
  }
  return [];
}

const replacesVersion = (value: unknown, held: unknown, version: RegExp): boolean =>
  typeof value === 'number' && !Number.isInteger(value) && typeof held === 'string' && version.test(held);

function problemOf(path: string, value: unknown, held: unknown, depth: number = 0): string | undefined {
  if (replacesVersion(value, held, /^v?\d+\.\d+\.\d/))
    return `${path}: a number would replace a version; put it in quotes`;
  if (typeof value === 'string' && typeof held === 'boolean') {
    // A .properties file keeps quotes, and a comment after the value.
    const [, typed = value] = /^["' ]*(\w+)["' ]*(?:(?:#|;|\/\/).*)?$/.exec(value) ?? [];
    const isMisspelt = (word: string): boolean =>
      typed.length <= word.length + 1 && editDistance(typed.toLowerCase(), word) <= 1;
    const problem = alteredText(['true', 'false'].find(isMisspelt) ?? typed, value, held);
    return problem === null ? undefined : `${path}: ${value} ${problem}`;
  }
  if (depth === MAX_DEPTH) return undefined;
  if (Array.isArray(value) && Array.isArray(held)) {
    // An import of text leaves a single "0.5" that is meant as a number, but no list of such.
    if (
      value.some(
        (item, at) => replacesVersion(item, held[at] ?? held.at(-1), /^v?\d+\.\d/) && held[at] !== String(item),
      )
    )
      return `${path}: a number would join or replace a list of versions; put it in quotes`;
    // The objects of a list may be of several kinds, and one that is added or removed shifts the others.
    const rivals = value.length === held.length ? held : held.filter((item) => !isFolder(item));
    return value
      .map((item, at) => problemOf(`${path}/${at}`, item, rivals[at] ?? rivals.at(-1), depth + 1))
      .find(Boolean);
  }
  if (!isFolder(value) || !isFolder(held)) return undefined;
  return Object.keys(value)
    .map((name) => problemOf(`${path}/${name}`, value[name], fieldOf(held, name), depth + 1))
    .find(Boolean);
}
