import type { NodeId } from '../ids.js';
import type { Membership } from './membership.js';

/**
 * Whether the nodes that satisfy `has` form a quorum: a majority of the voters and, in a joint membership, also of the
 * outgoing voters (Raft §6). Other nodes do not count. False if there are no voters.
 */
export function hasQuorum(membership: Membership, has: (voter: NodeId) => boolean): boolean {
  if (!hasMajority(membership.voters, has)) return false;
  return !isJoint(membership) || hasMajority(membership.votersOutgoing, has);
}

/**
 * The highest value that a quorum has reached. For matchIndex, that is the last entry stored on a quorum; for response
 * times, the latest time since which a quorum has responded. -Infinity if there are no voters.
 */
export function quorumValue(membership: Membership, valueOf: (voter: NodeId) => number): number {
  const value = majorityValue(membership.voters, valueOf);
  if (!isJoint(membership)) return value;
  return Math.min(value, majorityValue(membership.votersOutgoing, valueOf));
}

/** Whether this is a joint membership (C_old,new), in which decisions need a majority of both sets (Raft §6). */
export function isJoint(membership: Membership): boolean {
  return membership.votersOutgoing.length > 0;
}

/** Whether the node is a voter or a learner. */
export function isMember(membership: Membership, node: NodeId): boolean {
  return isVoter(membership, node) || membership.learners.includes(node);
}

export function isVoter(membership: Membership, node: NodeId): boolean {
  return membership.voters.includes(node) || membership.votersOutgoing.includes(node);
}

/** Every voter but `self`, each once. */
export function otherVoters(membership: Membership, self: NodeId): readonly NodeId[] {
  return distinctOthers([...membership.voters, ...membership.votersOutgoing], self);
}

/** Every voter and learner except `self`, without duplicates. */
export function otherMembers(membership: Membership, self: NodeId): readonly NodeId[] {
  return distinctOthers([...membership.voters, ...membership.votersOutgoing, ...membership.learners], self);
}

function hasMajority(voters: readonly NodeId[], has: (voter: NodeId) => boolean): boolean {
  let count = 0;
  for (const voter of voters) if (has(voter)) count += 1;
  return count * 2 > voters.length;
}

function majorityValue(voters: readonly NodeId[], valueOf: (voter: NodeId) => number): number {
  // There are at most seven voters, so comparing all pairs is cheaper than a sort.
  const values = voters.map(valueOf);
  let highest = -Infinity;
  for (const value of values) {
    let count = 0;
    for (const other of values) if (other >= value) count += 1;
    if (count * 2 > values.length) highest = Math.max(highest, value);
  }
  return highest;
}

function distinctOthers(nodes: readonly NodeId[], self: NodeId): readonly NodeId[] {
  return [...new Set(nodes)].filter((node) => node !== self);
}
