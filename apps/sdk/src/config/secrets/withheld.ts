// A program gets a secret or an error. The mask would pass for a password, and so would a default in place of a missing field.
import { isFolder } from '@latchkey/config/rules';
import { SECRET_MASK } from '@latchkey/contracts';
import { LatchkeyError } from '../../errors/latchkey-error.js';
import { WITHHELD_FIELD } from '../../kv/exact-json.js';
import type { RevealOptions } from './reveal.js';

export type MaskOptions = RevealOptions & {
  /** Gives `SECRET_MASK` for a secret that is not revealed, for display. Otherwise any use of its value throws. */
  readonly mask?: boolean | undefined;
};

type Entry = { readonly key: string; readonly value: unknown; readonly secret?: true };

export const isMasked = ({ secret, value }: Entry): boolean => secret === true && value === SECRET_MASK;

export const notRevealed = (key: string, advice = 'read it with reveal: true'): LatchkeyError =>
  new LatchkeyError('SECRET_UNAVAILABLE', `${key} is a secret; ${advice}`, { details: { reason: 'notRevealed', key } });

/** Makes a field throw when it is read. Code that goes through the object's fields does not meet it. */
export function hideField(object: object, name: string, error: () => Error): void {
  const get = (): never => {
    throw error();
  };
  Reflect.defineProperty(object, name, { get, enumerable: false, configurable: true });
}

/** It sorts before any usual name, for code that copies the fields in sorted order. */
const signalOf = (name: string): string => `(withheld) ${name}`;

const writable = (object: Record<string, unknown>): Record<string, unknown> =>
  Object.isExtensible(object) ? object : Object.setPrototypeOf({ ...object }, Object.getPrototypeOf(object));

/**
 * Gives the object with a field that throws when it is read. A copy gets a value that cannot be used: it must not fail for a program
 * that needs only the other fields, nor lack the field, which a default would then fill. A copy shows itself by reading the empty field
 * that comes just before. A proxy would need no such field, but breaks private members and `structuredClone`.
 */
export function withheldAt(value: unknown, [name, ...rest]: readonly string[], error: () => Error): unknown {
  if (name === undefined || Object.prototype.toString.call(value) !== '[object Object]') return value;
  const given = Object(value);
  if (rest.length > 0) {
    if (!Object.hasOwn(given, name)) return value;
    const field = withheldAt(given[name], rest, error);
    return field === given[name] ? value : Object.assign(writable(given), { [name]: field });
  }
  let isCopied = false;
  const signal = (): void => {
    isCopied = true;
    void Promise.resolve().then(() => (isCopied = false));
  };
  const get = (): object => {
    if (!isCopied) throw error();
    isCopied = false;
    return unusable(name, error);
  };
  const object = writable(given);
  Reflect.deleteProperty(object, name);
  Reflect.defineProperty(object, signalOf(name), { get: signal, enumerable: true, configurable: true });
  Reflect.defineProperty(object, name, { get, enumerable: true, configurable: true });
  return object;
}

/** Reads a field as a copy would. */
export function copiedField(object: Readonly<Record<string, unknown>>, name: string): unknown {
  try {
    return object[name];
  } catch (error) {
    if (!Object.hasOwn(object, signalOf(name))) throw error;
    Reflect.get(object, signalOf(name));
    return object[name];
  }
}

/**
 * The value of a secret in a list or a copy. It can be passed around with the other values, but not used. JSON and a structured clone
 * keep its own fields, so there too it fills the secret's place and cannot become text.
 */
function unusable(key: string, error: () => Error = () => notRevealed(key)): object {
  const harmless = { [Symbol.for('nodejs.util.inspect.custom')]: () => `[secret ${key}]` };
  const prototype = new Proxy(harmless, {
    get: (_, name) => {
      if (typeof name === 'symbol' ? name === Symbol.toPrimitive : !['toJSON', 'then', 'constructor'].includes(name))
        throw error();
      return Reflect.get(harmless, name);
    },
  });
  return Object.setPrototypeOf({ [WITHHELD_FIELD]: error().message, toString: null }, prototype);
}

/** A merged object may have a secret in any field. */
function withoutMasks(key: string, value: unknown): unknown {
  if (value === SECRET_MASK) return unusable(key);
  if (!isFolder(value)) return value;
  const copy = Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, withoutMasks(`${key}/${name}`, field)]),
  );
  return Object.keys(value)
    .filter((name) => value[name] === SECRET_MASK)
    .reduce<unknown>((object, name) => withheldAt(object, [name], () => notRevealed(`${key}/${name}`)), copy);
}

/** An entry of a list, as a program gets it. */
export const listedEntry = <Given extends Entry>(entry: Given, { reveal, mask }: MaskOptions): Given =>
  entry.secret !== true || reveal === true || mask === true
    ? entry
    : { ...entry, value: withoutMasks(entry.key, entry.value) };

/** An entry that a program has asked for by its key. @throws LatchkeyError */
export function namedEntry<Given extends Entry>(entry: Given, options: MaskOptions): Given {
  if (isMasked(entry) && options.mask !== true) throw notRevealed(entry.key);
  return listedEntry(entry, options);
}

/** A change that a watch delivers. */
export function watchedChange<Given extends Entry & { readonly previous: unknown }>(
  change: Given,
  options: MaskOptions,
): Given {
  const shown = listedEntry(change, options);
  return change.previous === SECRET_MASK && options.mask !== true
    ? { ...shown, previous: unusable(change.key) }
    : shown;
}
