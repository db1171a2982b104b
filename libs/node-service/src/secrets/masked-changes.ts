import { keysAbove } from '@latchkey/config/jobs';
import { SECRET_MASK, type WireDifference } from '@latchkey/contracts';
import type { Steps } from '@latchkey/scheduler';
import { isSecretValue, type StateReader } from '@latchkey/state-machine';
import { fieldsAt, jsonBytes, mayHaveFields, parsedObject, SecretKeys } from './secret-fields.js';

const MASK_JSON = jsonBytes(SECRET_MASK);

export const isSecretSide = (value: Uint8Array | null): boolean => value !== null && isSecretValue(value);

/**
 * Masks the plain values and fields of a diff that are secrets now, or on its other side. Diffs end up in CI logs and pull requests.
 * A change that needs no mask is returned as the same object.
 */
export function* maskedChanges(
  reader: StateReader,
  prefix: string,
  changes: readonly WireDifference[],
): Steps<readonly WireDifference[]> {
  const keysWithSecret = (side: 'before' | 'after'): ReadonlySet<string> =>
    new Set(changes.filter((change) => isSecretSide(change[side])).map(({ key }) => key));
  const [were, become] = [keysWithSecret('before'), keysWithSecret('after')];
  const secrets = new SecretKeys(reader, prefix, [...were, ...become]);
  const masked: WireDifference[] = [];
  for (const change of changes) {
    const { key } = change;
    const movesWith = (above: string): boolean =>
      (change.after === null && become.has(above)) || (change.before === null && were.has(above));
    const isSecret = were.has(key) || become.has(key) || secrets.isStored(key) || keysAbove(key).some(movesWith);
    const below = [change.before, change.after].some(mayHaveFields) ? yield* secrets.below(key) : null;
    const [before = null, after = null] = [change.before, change.after].map((value) => {
      if (value === null || isSecretValue(value)) return value;
      return isSecret ? MASK_JSON : withMaskedFields(key, value, below);
    });
    masked.push(before === change.before && after === change.after ? change : { key, before, after });
    yield;
  }
  return masked;
}

function withMaskedFields(key: string, value: Uint8Array, secretKeys: ReadonlySet<string> | null): Uint8Array {
  if (secretKeys === null || secretKeys.size === 0) return value;
  const object = parsedObject(value);
  const fields = fieldsAt(key, object, secretKeys);
  for (const { holder, name } of fields) holder[name] = SECRET_MASK;
  return fields.length === 0 ? value : jsonBytes(object);
}
