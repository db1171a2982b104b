import { isSameJson, keysAbove, settingJson, isFolder } from '@latchkey/config/jobs';
import { isSecretValue } from '@latchkey/state-machine';

/** JSON text or a stored secret; null where there is none. */
export type Value = Uint8Array | null;

export const isSecret = (value: Value | undefined): boolean => value instanceof Uint8Array && isSecretValue(value);

/** What a reader gets. Bytes that are not JSON are text. */
export function parsed(bytes: Uint8Array): unknown {
  const json = settingJson(bytes);
  return json === undefined ? Buffer.from(bytes).toString() : json;
}

export function textOf(bytes: Uint8Array): string {
  const json = parsed(bytes);
  return typeof json === 'string' ? json : JSON.stringify(json);
}

const sameBy =
  (isSameValue: (one: unknown, other: unknown) => boolean) =>
  (one: Value, other: Value): boolean => {
    if (one === null || other === null || one === other) return one === other;
    if (Buffer.compare(one, other) === 0) return true;
    const json = settingJson(one);
    return json !== undefined && isSameValue(json, settingJson(other));
  };

export const isSame = sameBy((one, other) => JSON.stringify(one) === JSON.stringify(other));
export const isSameButForOrder = sameBy(isSameJson);

export function fieldAt(bytes: Value | undefined, names: readonly string[]): Value {
  let value = bytes ? settingJson(bytes) : undefined;
  for (const name of names) {
    if (!isFolder(value) || !Object.hasOwn(value, name)) return null;
    value = value[name];
  }
  return Buffer.from(JSON.stringify(value));
}

/** What the nearest setting above a key has for it. */
export function fieldAbove(key: string, valueAt: (key: string) => Value | undefined): Value {
  const above = keysAbove(key).findLast((each) => valueAt(each));
  return above === undefined ? null : fieldAt(valueAt(above), key.slice(above.length + 1).split('/'));
}
