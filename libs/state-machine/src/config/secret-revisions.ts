import type { Key } from '../ids.js';
import { CONFIG_PREFIX } from './command-types.js';
import { isSecretValue } from './secret-marker.js';

type Version = { readonly key: Key; readonly modRevision: number; readonly value: Uint8Array | null };

const NONE: ReadonlyMap<Key, number> = new Map();

/**
 * When each setting was last written as a secret. It is derived from the versions in the history and in the key space, and
 * not stored. So it outlasts a purge for as long as earlier values can be read by their revision.
 */
export class SecretRevisions {
  readonly #byPath = new Map<string, Map<Key, number>>();

  /** The keys at or below a key. */
  within(key: string): ReadonlyMap<Key, number> {
    return this.#byPath.get(key) ?? NONE;
  }

  /** Takes versions of any key, in any order. */
  add(version: Version): void {
    const { key, modRevision } = version;
    if (!key.startsWith(CONFIG_PREFIX) || version.value === null || !isSecretValue(version.value)) return;
    if (modRevision <= (this.within(key).get(key) ?? 0)) return;
    for (let end = key.length; end > CONFIG_PREFIX.length; end = key.lastIndexOf('/', end - 1)) {
      const path = key.slice(0, end);
      this.#byPath.set(path, (this.#byPath.get(path) ?? new Map<Key, number>()).set(key, modRevision));
    }
  }
}
