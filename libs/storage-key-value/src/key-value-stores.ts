import type { CheckpointStore, IdentityStore, LogStore, StoreVerifier } from '@latchkey/replica';
import { KeyValueCheckpointStore } from './checkpoint-store.js';
import { ClaimedStore } from './claimed-store.js';
import { Connection } from './connection.js';
import type { StoreOptions } from './identity-records.js';
import { KeyValueIdentityStore } from './identity-store.js';
import type { KeyValueStore } from './key-value-store.js';
import { KeyValueLogStore } from './log-store.js';
import { KeyValueVerifier } from './verifier.js';

export type KeyValueStores = {
  readonly logStore: LogStore;
  readonly checkpoints: CheckpointStore;
  readonly identity: IdentityStore;
  readonly verifier: StoreVerifier;
};

/** The stores of one node in one key-value store. `logStore.load` opens it, and `logStore.close` closes it. */
export function createKeyValueStores(keyValueStore: KeyValueStore, options: StoreOptions): KeyValueStores {
  const missing = ['get', 'scan', 'write'].filter(
    (method) => typeof Reflect.get(Object(keyValueStore), method) !== 'function',
  );
  if (missing.length > 0) throw new TypeError(`the key-value store lacks ${missing.join('(), ')}()`);
  const store = new ClaimedStore(new Connection(keyValueStore), options);
  const checkpoints = new KeyValueCheckpointStore(store);
  return {
    logStore: new KeyValueLogStore(store),
    checkpoints,
    identity: new KeyValueIdentityStore(store, checkpoints),
    verifier: new KeyValueVerifier(store),
  };
}
