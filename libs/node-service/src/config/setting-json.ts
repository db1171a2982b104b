import { isNestedTooDeep } from '@latchkey/contracts';

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Undefined for bytes that readers do not get as JSON. `kv` can write such bytes under `config/`. */
export function settingJson(bytes: Uint8Array): unknown {
  try {
    const value: unknown = JSON.parse(UTF8.decode(bytes));
    return isNestedTooDeep(value) ? undefined : value;
  } catch {
    return undefined;
  }
}
