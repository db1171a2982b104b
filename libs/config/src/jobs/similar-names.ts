// The keys of a file that are named like a secret.
import { SecretNames, spellingOf } from '@latchkey/config/rules';
import { MAX_KEY_BYTES } from '@latchkey/contracts';
import { hasFields, type Import } from './object-fields.js';

/** The new keys such as `DB_PASSWORD` and `db.password`, if `db` is a secret that has the field `password`. */
export function secretFieldKeys(
  { settings, stored, heldAt }: Import,
  secretKeys: readonly string[],
): readonly string[] {
  const names = new Set<string>();
  const addFields = (key: string, value: unknown): void => {
    if (!hasFields(value) || key.length > MAX_KEY_BYTES) return;
    for (const [name, field] of Object.entries(value)) {
      names.add(spellingOf(`${key}/${name}`));
      addFields(`${key}/${name}`, field);
    }
  };
  for (const key of secretKeys) addFields(key, heldAt(key));
  return names.size === 0 ? [] : [...settings.keys()].filter((key) => !stored.has(key) && names.has(spellingOf(key)));
}

/** The new keys such as `db/password:x`, each with the secret that it names. No mask could hide a value that is in a key. */
export function runTogetherKeys(
  { settings, stored }: Import,
  secretKeys: readonly string[],
): ReadonlyMap<string, string> {
  const names = new SecretNames(secretKeys);
  const found = new Map<string, string>();
  for (const [key, value] of settings) {
    const meant = value === null && !stored.has(key) ? names.runTogether(key) : null;
    if (meant !== null) found.set(key, meant);
  }
  return found;
}
