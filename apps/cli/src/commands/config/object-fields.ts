import { keysAbove } from '@latchkey/config/rules';
import { LatchkeyError, type ConfigEntry, type LayeredConfig, type RevealOptions } from '@latchkey/sdk';

export type Setting = Pick<ConfigEntry, 'key' | 'value' | 'secret'>;

/**
 * What a listing of `prefix` lacks because it is part of an object stored above it: `db/port` for the prefix `db/` and the setting
 * `db = {"port": 1}`. If that is a secret and not revealed, it is returned itself. A caller who may not read above the prefix gets none.
 */
export async function unlistedFields(
  view: LayeredConfig,
  prefix: string,
  listed: readonly Setting[],
  options: RevealOptions,
): Promise<readonly Setting[]> {
  if (!prefix.endsWith('/') || prefix === '/') return [];
  const holder = await view.get(prefix.slice(0, -1), { ...options, mask: true }).catch((error: unknown) => {
    if (error instanceof LatchkeyError && error.code === 'PERMISSION_DENIED') return null;
    throw error;
  });
  if (holder === null) return [];
  if (!isObject(holder.value)) return holder.secret === true && options.reveal !== true ? [holder] : [];
  const keys = new Set(listed.map(({ key }) => key));
  const folders = new Set([...keys].flatMap(keysAbove));
  const fieldsOf = (folder: string, object: object): readonly Setting[] =>
    Object.entries(object).flatMap(([name, value]: [string, unknown]) => {
      const key = `${folder}/${name}`;
      if (keys.has(key)) return [];
      return folders.has(key) && isObject(value) ? fieldsOf(key, value) : [{ key, value }];
    });
  return fieldsOf(holder.key, holder.value);
}

const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
