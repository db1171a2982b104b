import type { CheckpointStore, IdentityStore, LogStore, StoreVerifier } from '@latchkey/replica';

/** All in the same place and under one claim; closing the log store closes the others. */
export type Stores = {
  readonly logStore: LogStore;
  readonly checkpoints: CheckpointStore;
  readonly identity: IdentityStore;
  /** Null where nothing can be damaged without the process. */
  readonly verifier: StoreVerifier | null;
};
