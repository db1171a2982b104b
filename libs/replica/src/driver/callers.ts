// A node that created its cluster alone may have settings that name no other node, although the cluster has grown. On
// an empty store it would create a second cluster. The members still dial it, so it accepts them as peers and asks them
// about its store (docs/internals/decisions/0012-identity-and-rejoin.md).
import type { NodeId } from '@latchkey/raft';
import { SecondClusterError } from '../identity/second-cluster.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import { isMemberOf, votersOf } from '../quorum-of.js';
import type { DriverHandle } from './driver-handle.js';

export function admitCaller<Outcome>(driver: DriverHandle<Outcome>, caller: NodeId): void {
  if (driver.identity?.standing?.needsCallers !== true) return;
  driver.parts.roster.called(caller);
  driver.schedule();
}

/**
 * Whether the message must be dropped. Once this node has a cluster, a caller may belong to another one, whose log must
 * not mix with this one. If that cluster counts this node as a member, the node stops for good. It erases nothing, because
 * clients may have written to both clusters.
 */
export function screensOut<Outcome>(driver: DriverHandle<Outcome>, from: NodeId, message: PeerMessage): boolean {
  if (!driver.parts.roster.isCaller(from) || !driver.hasBegun) return false;
  const standing = driver.identity?.standing;
  // A node that is rejoining with an empty store has no cluster of its own.
  if (!standing || standing.initialMembership.voters.length === 0) return false;
  if (message.type !== 'identity') return true;
  const answer = message.message;
  if (answer.type !== 'storeVerdict') return false;
  const voters = votersOf(answer.membership);
  // Members accept any store of a learner, so the node must tell from its own history that it never joined them. After a
  // restart that history may be trimmed, and a former member may still know this very store as a voter.
  const isOfOtherHistory =
    driver.parts.roster.wasAlwaysAlone &&
    answer.membershipIndex > 0 &&
    standing.possibleVoters.every(
      (own) =>
        isMemberOf(answer.membership, own) &&
        voters.some((id) => id !== own) &&
        (standing.kind === 'founding' || (standing.possibleVoters.length === 1 && !voters.includes(own))),
    );
  if (answer.verdict !== 'replaced' && !isOfOtherHistory) return false;
  if (isOfOtherHistory || voters.length > 1) driver.fail(secondCluster(from, voters));
  return true;
}

const secondCluster = (caller: NodeId, voters: readonly NodeId[]): SecondClusterError =>
  new SecondClusterError(
    `${caller} knows this node as a member of another cluster, whose voters are ${voters.join(', ')}`,
  );
