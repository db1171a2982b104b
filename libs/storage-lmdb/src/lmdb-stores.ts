import type { CheckpointStore, IdentityStore, LogStore, StoreOrigin, StoreVerifier } from '@latchkey/replica';
import { LmdbCheckpointStore } from './checkpoint/lmdb-checkpoint-store.js';
import { directoryOrigin } from './identity/directory-origin.js';
import { LmdbIdentityStore } from './identity/lmdb-identity-store.js';
import { LmdbVerifier } from './lmdb-verifier.js';
import { LmdbLogStore } from './log/lmdb-log-store.js';
import { StoreDirectory, type LmdbStoreOptions } from './store-directory.js';

export type LmdbStores = {
  readonly logStore: LogStore;
  readonly checkpoints: CheckpointStore;
  readonly identity: IdentityStore;
  readonly verifier: StoreVerifier;
  readonly origin: StoreOrigin;
};

/** The stores of one node in one directory. `logStore.load` opens or creates them, and `logStore.close` closes them all. */
export function createLmdbStores(options: LmdbStoreOptions): LmdbStores {
  const directory = new StoreDirectory(options);
  const checkpoints = new LmdbCheckpointStore(directory);
  return {
    logStore: new LmdbLogStore(directory),
    checkpoints,
    identity: new LmdbIdentityStore(directory, checkpoints),
    verifier: new LmdbVerifier(directory),
    origin: directoryOrigin(directory),
  };
}
