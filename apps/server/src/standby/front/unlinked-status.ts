import { VERSION, type NodeStatus } from '@latchkey/node-service';
import { BASE_CLUSTER_VERSION, CURRENT_BEHAVIOUR } from '@latchkey/state-machine';
import type { NodeSettings } from '../../settings/settings.js';

/**
 * The response to `GET /v1/status` of a standby that has just started and is unlinked: it has no connection to the active
 * process, to which it would forward the request. That happens where a platform isolates a new deployment from the old one.
 *
 * The platform may wait for this response before it sends any client, and its probe must not cause a takeover, so the standby
 * answers by itself. It cannot check a token, so all that would come from the store is a placeholder. The role is `leader`, as
 * in a forwarded response, because it describes the node and not the process.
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
