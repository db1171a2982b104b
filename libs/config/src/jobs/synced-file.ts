// Where a sync reads a file otherwise than an import does.
import { ConfigFileError, readConfigFile, type ConfigFile, type NamespaceSchemas } from '@latchkey/config/files';
import type { Import } from './object-fields.js';
import { isSameJson } from './setting-json.js';

/** For a sync, the order of a plain value's fields counts. */
export function equalityFor(
  { syncedKeys }: ConfigFile,
  secretKeys: readonly string[],
): (key: string, held: unknown, value: unknown) => boolean {
  const secrets = new Set(secretKeys);
  return (key, held, value) =>
    syncedKeys === undefined || secrets.has(key)
      ? isSameJson(held, value)
      : JSON.stringify(held) === JSON.stringify(value);
}

/** The keys whose form stored settings have decided. */
export function shapedKeys({ file, settings, stored }: Import, schemas: NamespaceSchemas): readonly string[] {
  const [keys, synced] = [[...settings.keys()], new Set(file.syncedKeys)];
  if (!keys.some((key) => stored.has(key) && !synced.has(key))) return [];
  try {
    const alone = readConfigFile({ ...file, samples: [] }, new Map(), { schemas }).settings;
    return keys.filter((key) => !isSameJson(alone.get(key), settings.get(key)));
  } catch (error) {
    if (error instanceof ConfigFileError) return keys;
    throw error;
  }
}
