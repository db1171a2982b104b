import { ReplicaError, type CheckpointView } from '@latchkey/replica';

/** Lets a stopped node answer reads from its memory, after its store has proved too damaged to load. */
export type Rescue = {
  /** Resolves with true if this process has had the claim since the call, so that no other can have changed the data. */
  readonly confirm: () => Promise<boolean>;
  /** Reads the store under the present claim. @throws LogStoreError */
  readonly openView: () => Promise<CheckpointView | null>;
};

export const RESCUING = 'the store is corrupt; this process only answers reads, from its memory (see STORE_CORRUPT)';

export const refuseInRescue = (): Promise<never> =>
  Promise.reject(new ReplicaError('NOT_LEADER', 'safe', `${RESCUING}; request not executed`));
