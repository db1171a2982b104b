import { dirname, resolve } from 'node:path';
import { STORAGE_KINDS, type ClusterDescription, type NodeSettings } from './cluster-description.js';
import type { FieldReader } from './field-reader.js';

/** Reads `storage` and `transport`. The node loads the modules, and reports one that is missing. */
export function readAdapters(
  file: FieldReader,
  path: string,
): Pick<ClusterDescription, 'storage' | 'storageModule' | 'transport'> {
  const locate = (specifier: string): string =>
    specifier.startsWith('.') ? resolve(dirname(path), specifier) : specifier;
  const name = file.optionalText('storage') ?? 'postgres';
  const storage = STORAGE_KINDS.find((kind) => kind === name);
  const transport = file.optionalText('transport');
  return {
    ...(storage === undefined ? { storage: 'plugin', storageModule: locate(name) } : { storage }),
    ...(transport === null ? {} : { transport: locate(transport) }),
  };
}

/** Reads the plug-ins' options as settings. A node's options override those of `cluster` key by key. */
export function readPluginOptions(fields: FieldReader, cluster?: FieldReader): NodeSettings {
  const settings: Record<string, string> = {};
  for (const name of ['storageOptions', 'transportOptions']) {
    const options = fields.mapping(name)?.values();
    if (options === undefined) continue;
    const merged = { ...cluster?.mapping(name)?.values(), ...options };
    try {
      settings[name] = JSON.stringify(merged);
    } catch {
      throw fields.error(name, 'must not contain itself');
    }
  }
  return settings;
}
