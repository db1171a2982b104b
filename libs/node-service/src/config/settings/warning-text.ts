import type { ConfigNote, ConfigWarning } from '@latchkey/contracts';
import type { Rollout } from '@latchkey/state-machine';
import { textOfBytes } from '../../wire/key-text.js';

const MAX_LISTED_KEYS = 100;
const MAX_NAMED = 3;

/** Lists the first few names, as in "a, b, c and 5 more". */
export function firstOf(names: Iterable<string>): string {
  const all = [...names];
  return all.slice(0, MAX_NAMED).join(', ') + (all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : '');
}

/** A list with one warning about the keys, or an empty list if there are no keys. */
export const warningAbout = <Code extends string>(
  code: Code,
  keys: readonly string[],
  message: (named: string) => string,
): readonly (ConfigNote & { readonly code: Code })[] =>
  keys.length === 0 ? [] : [{ code, keys: keys.slice(0, MAX_LISTED_KEYS), message: message(firstOf(keys)) }];

/** What the instances have found in a plan or a check. */
export function findingWarnings({ findings, keys }: Rollout): readonly ConfigWarning[] {
  if (findings === null) return [];
  return [
    ...warningAbout(
      'UNUSED',
      findings.unused.map(textOfBytes),
      (named) =>
        `no running instance declares or keeps ${findings.isCut ? named.replace(/\d+ more$/, 'many more') : named}; check the spelling and later layers, or deploy the code that reads it first`,
    ),
    ...warningAbout(
      'DEFAULTED',
      findings.defaulted.map(textOfBytes),
      (named) => `an instance falls back to its default for ${named}; give it a valid value, unless that is intended`,
    ),
    ...warningAbout(
      'NO_EFFECT',
      findings.hasNoEffect ? keys.map(textOfBytes) : [],
      (named) => `no instance's value changes with ${named}; check the keys and layers, unless that is intended`,
    ),
  ];
}
