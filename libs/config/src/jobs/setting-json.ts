import { findInexactNumber, isNestedTooDeep } from '@latchkey/contracts';

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Undefined for bytes that readers do not get as JSON. `kv` can write such bytes under `config/`. */
export function settingJson(bytes: Uint8Array): unknown {
  try {
    const text = UTF8.decode(bytes);
    const value: unknown = JSON.parse(text);
    return isNestedTooDeep(value) || findInexactNumber(text) !== null ? undefined : value;
  } catch {
    return undefined;
  }
}

/** Ignores the order of an object's keys, which TOML does not keep. */
export function isSameJson(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  if (Array.isArray(a) || Array.isArray(b))
    return (
      Array.isArray(a) && Array.isArray(b) && a.length === b.length && a.every((item, n) => isSameJson(item, b[n]))
    );
  const members = Object.entries(a);
  const others = new Map(Object.entries(b));
  return members.length === others.size && members.every(([name, member]) => isSameJson(member, others.get(name)));
}
