import type { CheckpointStore, IdentityStore, LogStore, StoreOrigin, StoreVerifier } from '@latchkey/replica';

/**
 * One node's stores. They share a failure domain, `logStore.load` claims all of them, and `logStore.close` closes all.
 */
export type Stores = {
  readonly logStore: LogStore;
  readonly checkpoints: CheckpointStore;
  readonly identity: IdentityStore;
  /** Null for a store that cannot be corrupted independently of the process, such as one in memory. */
  readonly verifier: StoreVerifier | null;
  /** Without it, a cluster's only member does not notice that it runs on a copy of its store. */
  readonly origin?: StoreOrigin;
};
