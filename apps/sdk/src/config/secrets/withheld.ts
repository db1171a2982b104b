// A program gets a secret or an error. The mask would pass for a password, and so would a default in place of a missing field.
import { isFolder } from '@latchkey/config/rules';
import { SECRET_MASK } from '@latchkey/contracts';
import { hasCode, LatchkeyError } from '../../errors/latchkey-error.js';
import type { RevealOptions } from './reveal.js';

export type MaskOptions = RevealOptions & {
  /** Gives `SECRET_MASK` for a secret that is not revealed, for display. Otherwise any use of its value throws. */
  readonly mask?: boolean | undefined;
};

type Entry = { readonly key: string; readonly value: unknown; readonly secret?: true };

export const isMasked = ({ secret, value }: Entry): boolean => secret === true && value === SECRET_MASK;

export const notRevealed = (key: string, advice = 'read it with reveal: true'): LatchkeyError =>
  new LatchkeyError('SECRET_UNAVAILABLE', `${key} is a secret; ${advice}`, { details: { reason: 'notRevealed', key } });

/** Makes a field throw when it is read. It is not enumerable, so code that copies or logs the object keeps working. */
export function withholdField(object: object, name: string, error: () => Error): void {
  const get = (): never => {
    throw error();
  };
  Reflect.defineProperty(object, name, { get, enumerable: false, configurable: true });
}

/** The value of a secret in a list. It can be passed around with the other values, but not used. */
function unusable(key: string): object {
  const harmless = { toJSON: () => undefined, [Symbol.for('nodejs.util.inspect.custom')]: () => `[secret ${key}]` };
  return new Proxy(harmless, {
    get: (_, name) => {
      if (typeof name === 'symbol' || ['toJSON', 'then', 'constructor'].includes(name))
        return Reflect.get(harmless, name);
      throw notRevealed(key);
    },
  });
}

/** For an object whose fields are about to be copied. A copy would lack a withheld one, and its reader would use a default. */
export function keepWithheldInCopies(object: object): void {
  for (const name of Object.getOwnPropertyNames(object))
    try {
      Reflect.get(object, name);
    } catch (error) {
      if (!hasCode(error, 'SECRET_UNAVAILABLE')) throw error;
      Reflect.defineProperty(object, name, { value: unusable(name), enumerable: true });
    }
}

/** A merged object may have a secret in any field. */
function withoutMasks(key: string, value: unknown): unknown {
  if (value === SECRET_MASK) return unusable(key);
  if (!isFolder(value)) return value;
  const copy = Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, withoutMasks(`${key}/${name}`, field)]),
  );
  for (const name of Object.keys(value))
    if (value[name] === SECRET_MASK) withholdField(copy, name, () => notRevealed(`${key}/${name}`));
  return copy;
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
