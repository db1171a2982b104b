import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Stores } from '@latchkey/node-service';

export type StoreKind = 'postgres' | 'embedded' | 'key-value';
export type StorePlace = { readonly dataDir?: string; readonly databaseUrl?: string };

const PLUGIN = new URL('key-value-plugin.mjs', import.meta.url);

const replicaOf = (checkout: string): string =>
  pathToFileURL(join(checkout, 'dist/server/bundle/package/replica.js')).href;

/** The settings of a node that runs the key-value plug-in with the `storesFromKeyValue` of a built checkout. */
export function keyValueSettings(checkout: string): Record<string, string> {
  return {
    LATCHKEY_STORAGE: fileURLToPath(PLUGIN),
    LATCHKEY_STORAGE_OPTIONS: JSON.stringify({ replica: replicaOf(checkout) }),
  };
}

/** Loads the stores of a node with the adapters of a built checkout, and closes them after `use`. */
export async function withStores<Result>(
  checkout: string,
  kind: StoreKind,
  place: StorePlace,
  use: (stores: Stores) => Promise<Result>,
): Promise<Result> {
  const replica = replicaOf(checkout);
  const adapters = await import(kind === 'key-value' ? PLUGIN.href : replica);
  const factory = { postgres: 'createPostgresStores', embedded: 'createEmbeddedStores', 'key-value': 'createStores' };
  const context = { nodeId: 'n1', clusterId: 'damaged', options: { replica }, ...place };
  const stores: Stores = await adapters[factory[kind]](context);
  try {
    await stores.logStore.load();
    return await use(stores);
  } finally {
    await stores.logStore.close();
  }
}
