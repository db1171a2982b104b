import type { LossReason } from '../ports/identity-store.js';
import { LogStoreError } from '../ports/log-store.js';

/** A node has created a cluster beside the one that it belongs to. Its store is marked, so that it never serves again. */
export class SecondClusterError extends LogStoreError {
  /** No majority can contradict a sole voter's state, so on its store this mark has no other meaning. */
  readonly reason: LossReason = 'diverged';

  constructor(evidence: string) {
    super(
      'foreign',
      `this store holds a second cluster: ${evidence}. To rejoin that cluster, start this node on an empty store. ` +
        'If that cluster is obsolete, save this one with "latchkey backup --from-store", and restore it with a new cluster id',
    );
  }
}
