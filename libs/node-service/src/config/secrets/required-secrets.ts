import { isFolder } from '@latchkey/config/jobs';
import { SECRET_MASK } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue, type SettingValue, type StateReader, type StoredSchema } from '@latchkey/state-machine';
import { currentKeys } from '../../kv/pages.js';
import { textOfBytes } from '../../wire/key-text.js';
import { jsonBytes, mayHaveFields, parsedObject } from './secret-fields.js';

/**
 * An object as its schemas check it: a required field that is a secret of its own counts as present. Its mask is never
 * stored, because programs would take it for the password.
 * @param written the keys of the secrets that are written with the object
 */
export function* withRequiredSecrets(
  reader: StateReader,
  { key, value }: SettingValue,
  schemas: readonly StoredSchema[],
  written: readonly string[],
): Steps<Uint8Array> {
  if (!mayHaveFields(value) || !schemas.some(({ schema }) => schema.includes('"required"'))) return value;
  const folder = `${key}/`;
  const secrets = written.filter((each) => each.startsWith(folder));
  for (const below of currentKeys(reader, folder)) {
    const stored = reader.get(below)?.value;
    if (stored !== undefined && isSecretValue(stored)) secrets.push(below);
    yield;
  }
  if (secrets.length === 0) return value;
  const [object, required] = [parsedObject(value), requiredNames(schemas)];
  let isFilled = false;
  for (const secret of secrets) {
    const names = textOfBytes(secret.slice(folder.length)).split('/');
    const name = names.pop() ?? '';
    const holder = names.reduce(
      (each: unknown, field) => (isFolder(each) && Object.hasOwn(each, field) ? each[field] : undefined),
      object,
    );
    if (!isFolder(holder) || !required.has(name) || Object.hasOwn(holder, name)) continue;
    holder[name] = SECRET_MASK;
    isFilled = true;
  }
  return isFilled ? jsonBytes(object) : value;
}

/** The fields that the schemas require, at any depth. */
function requiredNames(schemas: readonly { readonly schema: string }[]): ReadonlySet<unknown> {
  const names = new Set<unknown>();
  for (const { schema } of schemas)
    JSON.parse(textOfBytes(schema), (keyword, value: unknown) => {
      if (keyword === 'required' && Array.isArray(value)) for (const name of value) names.add(name);
      return value;
    });
  return names;
}
