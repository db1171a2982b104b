// A plain key, or a field of a stored object, can hold a copy of a secret. The rule that finds it is the node's and the CLI's.
import { SecretNames } from '@latchkey/config/rules';
import { useState } from 'react';
import { parsed } from '../config/value-types.js';
import { MASK, NEW_SECRET } from './edit.js';
import type { Entry, Settings } from './namespace-api.js';

const PLACEHOLDERS: ReadonlySet<string> = new Set(['', MASK, NEW_SECRET]);

export const secretKeysOf = (entries: Iterable<Pick<Entry, 'key' | 'secret'>>): readonly string[] =>
  [...entries].flatMap(({ key, secret }) => (secret === true ? key : []));

/** The secrets of every listing so far, because a key prefix must not uncover the copy of a secret outside it. */
export function useSecretKeys(settings: Settings | undefined): ReadonlySet<string> {
  const [seen, setSeen] = useState<ReadonlySet<string>>(new Set());
  const added = secretKeysOf(settings?.entries.values() ?? []).filter((key) => !seen.has(key));
  if (added.length > 0) setSeen(new Set([...seen, ...added]));
  return seen;
}

export const namesOf = (...keys: readonly Iterable<string>[]): SecretNames =>
  new SecretNames(keys.flatMap((each) => [...each]));

/** `text` is a key's value as JSON. It is returned as it is unless a part of it is named like a secret. */
export function maskedText(secrets: SecretNames, key: string, text: string): string {
  if (PLACEHOLDERS.has(text) || !secrets.concerns(key)) return text;
  const value = parsed(text);
  // The parts of raw text or of a mistyped object cannot be told apart.
  const shown = value === undefined ? MASK : secrets.maskedAtOnce(key, value);
  if (shown === value) return text;
  return shown === MASK ? MASK : JSON.stringify(shown, null, 2);
}
