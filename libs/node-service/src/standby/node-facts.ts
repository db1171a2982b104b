import type { ClusterNode } from '../cluster/cluster-node.js';
import type { KeyIds } from '../cluster/encryption/unreadable-secrets.js';

/** What an `Election` needs to know of a node that has started. */
export type NodeFacts = {
  /** `corrupt`: the damage was found after the load, so the state in memory is good. */
  readonly store: 'sound' | 'corrupt' | 'unloadable';
  readonly clusterVersion: number;
  /** Null until the secrets have been tried. */
  readonly keyIds: KeyIds | null;
  /** Most of the sessions from before its start have been renewed here, so the services reach it. */
  readonly hasOldSessions: boolean;
};

/** Null while the node has neither loaded its state nor found that it cannot. */
export function factsOf(node: ClusterNode): NodeFacts | null {
  const { clusterVersion } = node.state.reader;
  if (node.hasCaughtUp) {
    const store = node.corruptionFoundBy === null ? 'sound' : 'corrupt';
    return { store, clusterVersion, keyIds: node.unreadableSecrets.keyIds(), hasOldSessions: node.hasOldSessions };
  }
  const isUnloadable = node.replica.status().rejoining === 'corrupt';
  return isUnloadable ? { store: 'unloadable', clusterVersion, keyIds: null, hasOldSessions: false } : null;
}
