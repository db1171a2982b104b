import type { Membership, NodeId } from '@latchkey/raft';
import { holds } from '../invariants/cluster-view.js';
import { isMajority, voterSetsOf } from '../invariants/quorum.js';
import type { SimulatedNode } from '../node/simulated-node.js';
import type { World } from '../world/world.js';

/*
 * Decides which nodes a cluster can lose without permanently losing its quorum or its data. Used before destructive
 * faults, and to choose the nodes that stay down in the liveness phase.
 */

/** Returns every membership that may be in effect from now on. @param asked the targets of pending changes */
export function possibleMemberships(world: World, asked: readonly Membership[]): readonly Membership[] {
  const { committed } = world;
  const at = committed.memberships.at(-1)?.index ?? 0;
  const possible = [committed.membership, ...asked];
  for (const { disk, incarnation } of world.nodes) {
    if (disk.image.damage === null) possible.push(...disk.image.membershipsAfter(at));
    // A leader uses a membership before it is on its disk.
    const status = incarnation?.replica.status();
    if (status?.role === 'leader') possible.push(status.membership);
  }
  return possible;
}

/** Returns the nodes whose data is unusable: damaged, lost or diverged. */
export function damagedNodes(world: World): ReadonlySet<NodeId> {
  const isWrong = ({ disk: { image }, incarnation }: SimulatedNode): boolean =>
    image.damage !== null || image.identity.lost !== null || incarnation?.hasDiverged === true;
  return new Set(world.nodes.filter(isWrong).map(({ id }) => id));
}

/** Whether every membership still has a quorum without the `lost` nodes. */
export function hasQuorumWithout(memberships: readonly Membership[], lost: ReadonlySet<NodeId>): boolean {
  return memberships.every((membership) =>
    voterSetsOf(membership).every((voters) => isMajority(voters, (voter) => !lost.has(voter))),
  );
}

/**
 * Whether a quorum remains if `node` loses its data too. A rejoining learner with undetected damage counts as a voter,
 * because the leader promotes it without an operator.
 */
export function isSafeToDamage(world: World, node: NodeId, asked: readonly Membership[]): boolean {
  const lost = new Set([...damagedNodes(world), node]);
  const returning = world.nodes
    .filter(({ id, disk }) => lost.has(id) && disk.image.identity.wantsVoteBack)
    .map(({ id }) => id);
  const memberships = possibleMemberships(world, asked).map((membership) => ({
    ...membership,
    voters: [...membership.voters, ...membership.learners.filter((id) => returning.includes(id))],
  }));
  return hasQuorumWithout(memberships, lost);
}

/**
 * Whether the removed `node` can safely be wiped and return under the same id. That requires that the nodes which have
 * not learned of the removal cannot elect a leader among themselves (FAILURE-MODES 32).
 */
export function isSafeToWipe(world: World, node: SimulatedNode, asked: readonly Membership[]): boolean {
  const { committed } = world;
  const votesIn = (membership: Membership): boolean =>
    voterSetsOf(membership).some((voters) => voters.includes(node.id));
  if (possibleMemberships(world, asked).some(votesIn)) return false;
  const at = committed.memberships.at(-1)?.index ?? 0;
  const unaware = new Set(
    world.nodes.filter((each) => each === node || !holds(committed, each.disk.image, at)).map(({ id }) => id),
  );
  return world.nodes
    .filter((each) => each !== node && unaware.has(each.id))
    .every((each) =>
      usableMemberships(world, each).every(
        (membership) => !voterSetsOf(membership).every((voters) => isMajority(voters, (id) => unaware.has(id))),
      ),
    );
}

/** Returns the memberships that the node may use. One that joined replays the old log, so it may use any past one. */
function usableMemberships({ committed }: World, node: SimulatedNode): readonly Membership[] {
  const known = node.knownMemberships(committed.memberships[0]?.membership);
  return node.joins ? [...known, ...committed.memberships.map(({ membership }) => membership)] : known;
}
