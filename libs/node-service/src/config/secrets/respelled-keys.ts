import type { Steps } from '@latchkey/scheduler';
import { CONFIG_PREFIX, type StateReader } from '@latchkey/state-machine';
import { bytesOfText, textOfBytes } from '../../wire/key-text.js';
import { storedSecretNames } from './secret-mask.js';

/** The other stored secrets that differ from `key` only in case and separators. They are relative to `prefix`, as `key` is. */
export function* secretsSpelledLike(reader: StateReader, prefix: string, key: string): Steps<readonly string[]> {
  // The prefix of the request may end before the namespace.
  const whole = prefix + bytesOfText(key);
  const namespace = whole.slice(0, whole.indexOf('/', CONFIG_PREFIX.length) + 1);
  const name = textOfBytes(whole.slice(namespace.length));
  const others = (yield* storedSecretNames(reader, namespace)).spelledLike(name).filter((other) => other !== name);
  return others.map((other) => key.slice(0, key.length - name.length) + other);
}
