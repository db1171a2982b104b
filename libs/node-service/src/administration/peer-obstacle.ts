import type { NodeId } from '@latchkey/raft';
import type { ReplicaStatus } from '@latchkey/replica';

/** Whether the leader has heard from the peer within an election timeout. A connected peer without its store is silent. */
export const isResponding = ({ progress }: ReplicaStatus, node: NodeId): boolean =>
  progress.some(({ peer, recentlyActive }) => peer === node && recentlyActive);

/**
 * Explains to an operator why a peer does not have the leader's whole log, and what to check. Null if it has.
 * @param status of the leader
 * @param peerUrl empty if the leader does not know it
 */
export function peerObstacle(status: ReplicaStatus, node: NodeId, peerUrl: string): string | null {
  const { nodeId: leader, connectedPeers, everConnectedPeers, membership, lastLogIndex } = status;
  if (!connectedPeers.includes(node)) {
    const reachable = `is reachable at ${peerUrl || 'its peer URL'}`;
    if (everConnectedPeers.includes(node))
      return `${node} is no longer connected to the leader ${leader} (check that it runs and ${reachable})`;
    const runs = membership.learners.includes(node) ? 'runs with LATCHKEY_JOIN=true' : 'runs';
    return (
      `${node} has never connected to the leader ${leader} since ${leader} started ` +
      `(check that it ${runs}, ${reachable}, and has this cluster's id, peer secret and TLS settings)`
    );
  }
  const progress = status.progress.find(({ peer }) => peer === node);
  if (progress?.recentlyActive !== true) {
    const hint = progress?.state === 'snapshot' ? 'it may be busy loading a snapshot; ' : '';
    return `${node} is connected but does not respond to the leader ${leader} (${hint}check its /readyz and its log)`;
  }
  if (progress.state === 'snapshot') return `${node} is loading a snapshot (try again when it has finished)`;
  if (progress.state === 'probe')
    return `${node} has not yet accepted entries from the leader ${leader} (try again; if this lasts, check its log)`;
  const behind = lastLogIndex - progress.matchIndex;
  if (behind <= 0) return null;
  return `${node} is ${behind} log ${behind === 1 ? 'entry' : 'entries'} behind (try again when it has caught up)`;
}
