import { alteredText, type ConfigWarning } from '@latchkey/contracts';
import { isSecretValue, key as toKey, singleKey, type StateReader } from '@latchkey/state-machine';
import { isFolder } from '@latchkey/config/jobs';
import type { Guard } from '../../auth/principal.js';
import { textOfBytes } from '../../wire/key-text.js';
import { parsed } from '../settings/shadows.js';
import type { Layers } from './intended-writes.js';

/** That of `"disabled,"`. */
const MAX_WORD_BYTES = 11;
const MAX_VERSION_BYTES = 64;
const QUOTE = 0x22;

/**
 * Finds a word such as `False` in place of a boolean, and a number such as 1.1 in place of a version, whichever client has
 * parsed them. Other text is checked where it is parsed.
 */
export function alteredValues(reader: StateReader, layers: Layers, may: Guard['may']): readonly ConfigWarning[] {
  const mayRead = (key: string): boolean => may({ permission: 'read', range: singleKey(toKey(key)) });
  for (const [prefix, values] of layers)
    for (const [name, value] of values) {
      if (value !== null && replacesVersion(reader.get(toKey(prefix + name))?.value, value) && mayRead(prefix + name))
        return [problemOf(name, 'a number would replace a version; put it in quotes')];
      if (value?.[0] !== QUOTE || value.length > MAX_WORD_BYTES) continue;
      const word = parsed(value);
      if (typeof word !== 'string' || alteredText(word, word, true) === null) continue;
      if (!mayRead(prefix + name)) continue;
      const problem = alteredText(word, word, heldAt(reader, prefix, name));
      if (problem !== null) return [problemOf(name, `${word} ${problem}`)];
    }
  return [];
}

function problemOf(name: string, problem: string): ConfigWarning {
  const key = textOfBytes(name);
  return { code: 'FILE', keys: [key], message: `${key}: ${problem}` };
}

const replacesVersion = (held: Uint8Array | undefined, value: Uint8Array): boolean =>
  held?.[0] === QUOTE &&
  held.length <= MAX_VERSION_BYTES &&
  value.length <= MAX_VERSION_BYTES &&
  /^"v?\d+\.\d+\.\d/.test(Buffer.from(held).toString()) &&
  /^\d+\.\d+$/.test(Buffer.from(value).toString());

/** The present value of a key: its own, that of a field of an object above it, or that of another layer of its readers. */
function heldAt(reader: StateReader, prefix: string, name: string): unknown {
  const names = name.split('/');
  const others = Array.from(reader.readers.byView(prefix), ([first]) => first?.[1].prefixes ?? []).flat();
  for (const layer of new Set([prefix, ...others]))
    for (let count = names.length; count > 0; count -= 1) {
      const stored = reader.get(toKey(layer + names.slice(0, count).join('/')))?.value;
      if (stored === undefined || isSecretValue(stored)) continue;
      return names
        .slice(count)
        .reduce((each, field) => (isFolder(each) ? each[textOfBytes(field)] : undefined), parsed(stored));
    }
  return undefined;
}
