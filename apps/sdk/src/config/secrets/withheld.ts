// A program gets a secret or an error. The mask would pass for a password, and so would a default in place of a missing field.
import { isFolder } from '@latchkey/config/rules';
import { SECRET_MASK } from '@latchkey/contracts';
import { LatchkeyError } from '../../errors/latchkey-error.js';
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

/**
 * Gives the object with a field that throws when it is read. A copy gets a value that cannot be used: it must not fail for a program
 * that needs only the other fields, nor lack the field, which a default would then fill. Only a proxy can tell a copy from a read,
 * because a copy first asks whether the field is enumerable.
 */
export function withheldAt(value: unknown, [name, ...rest]: readonly string[], error: () => Error): unknown {
  if (name === undefined || Object.prototype.toString.call(value) !== '[object Object]') return value;
  const object: Record<string, unknown> = Object.isFrozen(value) ? { ...Object(value) } : value;
  if (rest.length > 0)
    return Object.hasOwn(object, name)
      ? Object.assign(object, { [name]: withheldAt(object[name], rest, error) })
      : value;
  let isListed = false;
  const get = (): object => {
    if (!isListed) throw error();
    isListed = false;
    return unusable(name, error);
  };
  Reflect.defineProperty(object, name, { get, enumerable: true, configurable: true });
  return new Proxy(object, {
    getOwnPropertyDescriptor: (target, asked) => {
      if (asked === name) {
        isListed = true;
        void Promise.resolve().then(() => (isListed = false));
      }
      return Reflect.getOwnPropertyDescriptor(target, asked);
    },
  });
}

const toJSON = (): undefined => undefined;

/** The value of a secret in a list or a copy. It can be passed around with the other values, but not used. */
function unusable(key: string, error: () => Error = () => notRevealed(key)): object {
  const harmless = { toJSON, [Symbol.for('nodejs.util.inspect.custom')]: () => `[secret ${key}]` };
  return new Proxy(harmless, {
    get: (_, name) => {
      if (typeof name === 'symbol' || ['toJSON', 'then', 'constructor'].includes(name))
        return Reflect.get(harmless, name);
      throw error();
    },
  });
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
