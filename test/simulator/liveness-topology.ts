import type { Membership, NodeId } from '@latchkey/raft';
import { cutUntilHealed, deafen } from './faults/network-faults.js';
import { hasQuorumWithout, damagedNodes, possibleMemberships } from './faults/possible-memberships.js';
import { isSameMembership, membersOf, voterSetsOf } from './invariants/quorum.js';
import type { SimulatedNode } from './node/simulated-node.js';
import { Random } from './world/random.js';
import type { World } from './world/world.js';

const CALM_TURN_MS = 0.05;
/** The fewest voters that can be partitioned and still have a quorum. */
const VOTERS_TO_CUT_MIN = 3;

/** The failure that persists while a quorum must serve. The bridge is openraft #2080. */
type Topology = 'othersDead' | 'deafLeader' | 'bridge' | 'ring' | 'chain' | 'twoLeaf';

export type Serving = {
  readonly nodes: readonly SimulatedNode[];
  /** Whether some links between voters are cut. */
  readonly isCut: boolean;
};

/**
 * Ends all transient faults, and sets up a random topology in which some node can reach a quorum. Returns the nodes
 * that may serve.
 * @param asked the targets of pending membership changes
 */
export function freezeFaults(world: World, asked: readonly Membership[]): Serving {
  const random = new Random(world.plan.seed, 'liveness');
  calmDown(world);
  const damaged = damagedNodes(world);
  for (const node of world.nodes) {
    // Nothing would restart a process that exits later, so end it now.
    if (node.isEnding) node.crash({ peersLearn: true });
  }
  rewriteSettings(world);
  const memberships = possibleMemberships(world, asked);
  const voters = commonVoters(memberships);
  const isWhole = voters !== null && voters.length >= VOTERS_TO_CUT_MIN && !voters.some((id) => damaged.has(id));
  const topology = isWhole ? topologyFor(voters.length, random) : 'othersDead';
  const serving =
    topology === 'othersDead'
      ? leaveQuorum(world, random, memberships)
      : cutVoters(world, random, topology, nodesOf(world, voters ?? []));
  world.trace.note(world.nowMs, null, `liveness ${topology}`, { detail: serving.map(({ id }) => id).join(' ') });
  return { nodes: serving, isCut: topology !== 'othersDead' };
}

/**
 * Updates the configured peers of each member whose log and settings name no other current member. Such a node cannot
 * rejoin unless an operator does this (docs/internals/decisions/0012).
 */
export function rewriteSettings({ nodes, committed }: World): void {
  const members = membersOf(committed.membership);
  for (const node of nodes) {
    const { image } = node.disk;
    const latest = image.membershipsAfter(image.base.index).at(-1) ?? image.checkpoint?.membership;
    const known = [...node.configuredPeers, ...(latest === undefined ? [] : membersOf(latest))];
    const knowsMember = known.some((id) => id !== node.id && members.has(id));
    if (!members.has(node.id) || members.size === 1 || knowsMember) continue;
    node.crash({ peersLearn: true });
    node.configuredPeers = [...members];
  }
}

function topologyFor(voterCount: number, random: Random): Topology {
  // In a ring or a chain each node hears two others: in larger clusters that is no majority.
  const sparse: readonly Topology[] = Math.floor(voterCount / 2) + 1 <= 3 ? ['ring', 'chain'] : [];
  return random.pick<Topology>(['othersDead', 'deafLeader', 'bridge', 'twoLeaf', ...sparse]);
}

/** Returns the set of voters if it is the same in all these memberships, and otherwise null. */
function commonVoters(memberships: readonly Membership[]): readonly NodeId[] | null {
  const sets = memberships.flatMap(voterSetsOf);
  const [first = []] = sets;
  const asMembership = (voters: readonly NodeId[]): Membership => ({ voters, votersOutgoing: [], learners: [] });
  return sets.every((voters) => isSameMembership(asMembership(voters), asMembership(first))) ? first : null;
}

/**
 * Crashes random voters, keeping an undamaged quorum of every possible membership. Learners and removed nodes may or
 * may not stay up. A damaged node that has not noticed its damage may also stay up, and can become leader.
 */
function leaveQuorum(world: World, random: Random, memberships: readonly Membership[]): readonly SimulatedNode[] {
  const voters = new Set(memberships.flatMap(voterSetsOf).flat());
  const damaged = damagedNodes(world);
  const lost = new Set(damaged);
  const wanted = random.integer(0, voters.size);
  for (const id of random.shuffled([...voters]).slice(0, wanted)) {
    if (hasQuorumWithout(memberships, new Set([...lost, id]))) lost.add(id);
  }
  const serving = world.nodes.filter(({ id }) => voters.has(id) && !lost.has(id));
  const unaware = world.nodes
    .filter(({ id, isUp }) => isUp && voters.has(id) && damaged.has(id) && random.chance(0.5))
    .filter(({ disk: { image } }) => image.damage?.type !== 'lost' && image.identity.lost === null);
  for (const node of world.nodes) {
    if (serving.includes(node)) node.start();
    else if (unaware.includes(node)) continue;
    else if (voters.has(node.id) || random.chance(0.5)) node.crash({ peersLearn: random.chance(0.5) });
  }
  return [...serving, ...unaware];
}

function cutVoters(
  world: World,
  random: Random,
  topology: Exclude<Topology, 'othersDead'>,
  voters: readonly SimulatedNode[],
): readonly SimulatedNode[] {
  const leader =
    voters.find(({ incarnation }) => incarnation?.replica.status().role === 'leader') ?? random.pick(voters);
  const members = membersOf(world.committed.membership);
  for (const node of world.nodes) if (members.has(node.id) || voters.includes(node)) node.start();
  if (topology !== 'deafLeader') {
    cutUntilHealed(
      world,
      random,
      topology,
      voters.map(({ id }) => id),
    );
    return voters;
  }
  deafen(world, leader.id);
  return voters.filter((node) => node !== leader);
}

export function calmDown(world: World): void {
  world.areFaultsOver = true;
  world.behaviour = world.calmNetwork();
  world.network.healAll();
  const { latencyMs } = world.behaviour;
  for (const { disk, time, incarnation } of world.nodes) {
    Object.assign(disk.health, {
      stalledUntilMs: 0,
      fullUntilMs: 0,
      errorRate: 0,
      unknownRate: 0,
      lieRate: 0,
      latencyMs,
    });
    time.turnDelayMs = () => CALM_TURN_MS;
    incarnation?.process.crashAfterPortCalls(Infinity);
    if (incarnation?.process.paused === true) incarnation.process.resume();
  }
}

function nodesOf(world: World, ids: readonly NodeId[]): readonly SimulatedNode[] {
  return world.nodes.filter(({ id }) => ids.includes(id));
}
