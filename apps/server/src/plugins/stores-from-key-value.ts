import type { Stores } from '@latchkey/node-service';
import { CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import { createKeyValueStores, type KeyValueStore } from '@latchkey/storage-key-value';

/**
 * Builds all of a node's stores on one key-value store. Opens nothing before the node loads them.
 * @param context the argument of `createStores`; the store is labelled with its ids and refused to any other node
 */
export function storesFromKeyValue(
  store: KeyValueStore,
  context: { readonly nodeId: string; readonly clusterId: string },
): Stores {
  const { nodeId, clusterId }: Partial<typeof context> = Object(context);
  if (typeof nodeId !== 'string' || typeof clusterId !== 'string')
    throw new TypeError('storesFromKeyValue needs the context of createStores, with nodeId and clusterId');
  return createKeyValueStores(store, { nodeId, clusterId, supportedClusterVersion: CURRENT_BEHAVIOUR });
}
