import { VERSION, type NodeStatus } from '@latchkey/node-service';
import { BASE_CLUSTER_VERSION, CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import type { NodeSettings } from '../../settings/settings.js';

/**
 * The status at a new process that is ready, but cannot reach the active one. A deploy may wait for it, and a probe must not
 * cause a takeover. As at any standby, the role is the node's. No token can be checked, so it holds nothing of the store.
 */
export function unlinkedStatus({ clusterId, nodeId }: NodeSettings): ReturnType<NodeStatus['status']> {
  return {
    clusterId,
    historyId: null,
    nodeId,
    role: 'leader',
    term: 0,
    leaderId: nodeId,
    commitIndex: 0,
    appliedIndex: 0,
    firstLogIndex: 0,
    lastLogIndex: 0,
    checkpointIndex: 0,
    revision: 0,
    stateHash: '',
    members: [{ id: nodeId, peerUrl: '', role: 'voter', connected: true }],
    version: VERSION,
    clusterVersion: BASE_CLUSTER_VERSION,
    supportedClusterVersion: CURRENT_BEHAVIOUR,
    laggingMembers: [],
    quota: { state: 'ok', quotaBytes: 0, dataBytes: 0, keyCount: 0 },
    warnings: [],
    checksSecrets: true,
    phase: 'starting',
    rejoining: null,
    storeTrouble: null,
  };
}
