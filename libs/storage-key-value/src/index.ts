export type {
  KeyValueChange,
  KeyValueCondition,
  KeyValuePair,
  KeyValueRange,
  KeyValueStore,
} from './key-value-store.js';
export { createKeyValueStores, type KeyValueStores } from './key-value-stores.js';
