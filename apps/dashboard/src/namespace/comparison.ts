import type { SecretNames } from '@latchkey/config/rules';
import { textOf } from '../config/settings-api.js';
import { isSameValue, typeOf } from '../config/value-types.js';
import { MASK } from './edit.js';
import { lookUp, type Entry, type Settings } from './namespace-api.js';
import { maskedText } from './secret-copies.js';

export type Verdict = 'same' | 'differs' | 'otherType' | 'onlyHere' | 'onlyThere' | 'secret';
export type Compared = {
  readonly key: string;
  readonly here: Entry | undefined;
  readonly there: Entry | undefined;
  readonly verdict: Verdict;
};

/** In key order. A key beyond the end of a partial listing is left out, because it may well exist. */
export function compare(ours: Settings, theirs: Settings): readonly Compared[] {
  const covers = (settings: Settings, key: string): boolean =>
    settings.entries.has(key) || lookUp(settings, key) !== undefined;
  return [...new Set([...ours.entries.keys(), ...theirs.entries.keys()])]
    .filter((key) => covers(ours, key) && covers(theirs, key))
    .sort()
    .map((key) => {
      const [here, there] = [ours.entries.get(key), theirs.entries.get(key)];
      return { key, here, there, verdict: verdictOf(here, there) };
    });
}

export const shownOf = (entry: Entry, secrets: SecretNames): string =>
  entry.secret === true ? MASK : maskedText(secrets, entry.key, textOf(entry));

function verdictOf(here: Entry | undefined, there: Entry | undefined): Verdict {
  if (here === undefined) return 'onlyThere';
  if (there === undefined) return 'onlyHere';
  if (here.secret === true || there.secret === true) return 'secret';
  if (typeOf(here.value) !== typeOf(there.value) || here.raw !== there.raw) return 'otherType';
  return isSameValue(here.value, there.value) && here.valueBase64 === there.valueBase64 ? 'same' : 'differs';
}
