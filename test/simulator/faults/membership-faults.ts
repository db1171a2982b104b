import { MAX_VOTERS, type NodeId } from '@latchkey/raft';
import { membersOf } from '../invariants/quorum.js';
import type { SimulatedNode } from '../node/simulated-node.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';
import type { Operator } from './operator.js';
import { isSafeToDamage } from './possible-memberships.js';

/** A cluster with this many voters or fewer is rarely shrunk. */
const USUAL_VOTERS_MIN = 3;
const SMALLER_STILL_CHANCE = 0.2;
const PAUSE_MEAN_MS = 500;
const CRASH_WHEN_DAMAGED_CHANCE = 0.5;

export type MembershipFaultWorld = { readonly world: World; readonly random: Random; readonly operator: Operator };

/** Starts a randomly chosen sequence of membership changes. */
export function changeMembers(context: MembershipFaultWorld): void {
  const { operator, random } = context;
  const stories = [grow, grow, shrink, exchange, demoteAndBack, removeAndBack, setVoters];
  const story = random.pick(stories);
  operator.begin(() => story(context));
}

/** A member leaves and comes back as a new machine under its old name. */
export function wipeMember({ world, random, operator }: MembershipFaultWorld): void {
  const members = nodesOf(world, [...membersOf(world.committed.membership)]);
  operator.begin(() => operator.replace(random.pick(members)));
}

/** Requests a leadership transfer to a voter, to the most up-to-date peer, or to any node, even an ineligible one. */
export function transferLeadership({ world, random, operator }: MembershipFaultWorld): void {
  const node = random.chance(0.9) ? operator.leader() : random.pick(world.nodes);
  const someone = random.chance(0.8) ? random.pick(world.committed.membership.voters) : random.pick(world.nodes).id;
  const to = random.chance(0.3) ? null : someone;
  if (node !== null) operator.transfer(node, to);
}

/** Damages an entry or a row, unless too few undamaged disks would remain. The node notices when it reads the data. */
export function damageDisk({ world, random, operator }: MembershipFaultWorld): void {
  const node = random.pick(nodesOf(world, [...membersOf(world.committed.membership)]));
  const { image } = node.disk;
  if (operator.isBusy || image.damage !== null || !isSafeToDamage(world, node.id, operator.possibleTargets)) return;
  const damage = image.damageAtRandom(random);
  if (damage === null) return;
  world.note(node, 'damaged', damage.type === 'entry' ? `entry ${damage.index}` : 'row');
  if (random.chance(CRASH_WHEN_DAMAGED_CHANCE)) node.crash({ peersLearn: random.chance(0.5) });
}

/** A node that cannot start because its disk is damaged is replaced. */
export function repairDamaged({ world, operator }: MembershipFaultWorld): void {
  if (operator.isBusy) return;
  const dead = world.nodes.find(({ disk, isUp }) => disk.image.damage !== null && !isUp);
  if (dead !== undefined) operator.begin(() => operator.replace(dead));
}

async function grow({ world, random, operator }: MembershipFaultWorld): Promise<void> {
  const { voters } = world.committed.membership;
  const [newcomer] = random.shuffled(nonMembers(world));
  if (newcomer !== undefined && voters.length < MAX_VOTERS) await operator.admit(newcomer);
}

async function shrink({ world, random, operator }: MembershipFaultWorld): Promise<void> {
  const { voters } = world.committed.membership;
  if (voters.length <= USUAL_VOTERS_MIN && !random.chance(SMALLER_STILL_CHANCE)) return;
  await operator.change({ type: 'remove', node: someMember({ world, random, operator }) });
}

async function exchange(context: MembershipFaultWorld): Promise<void> {
  await grow(context);
  if (!context.operator.isOver) await shrink(context);
}

async function demoteAndBack(context: MembershipFaultWorld): Promise<void> {
  const { world, random, operator } = context;
  const node = someMember(context);
  if (!(await operator.change({ type: 'demote', node }))) return;
  await world.sleep(random.exponential(PAUSE_MEAN_MS));
  if (random.chance(0.8)) await operator.change({ type: 'promote', node });
}

/** Removes a member and adds it again with its old disk, sometimes before it has learned of its removal. */
async function removeAndBack(context: MembershipFaultWorld): Promise<void> {
  const { world, random, operator } = context;
  const [node] = nodesOf(world, [someMember(context)]);
  if (node === undefined || !(await operator.change({ type: 'remove', node: node.id }))) return;
  if (random.chance(0.7)) await world.sleep(random.exponential(PAUSE_MEAN_MS));
  if (!operator.isOver && node.disk.image.damage === null) await operator.admit(node);
}

/** Adds up to two learners, and then replaces the set of voters in one change. */
async function setVoters({ world, random, operator }: MembershipFaultWorld): Promise<void> {
  for (const newcomer of random.shuffled(nonMembers(world)).slice(0, random.integer(0, 2))) {
    operator.boot(newcomer);
    await operator.change({ type: 'addLearner', node: newcomer.id, address: null });
    if (operator.isOver) return;
  }
  const members = random.shuffled([...membersOf(world.committed.membership)]);
  const count = random.integer(Math.min(USUAL_VOTERS_MIN, members.length), Math.min(MAX_VOTERS, members.length));
  await operator.change({ type: 'setVoters', voters: members.slice(0, count) });
}

/** Picks the leader half of the time, and otherwise a random member. */
function someMember({ world, random, operator }: MembershipFaultWorld): NodeId {
  const leader = random.chance(0.5) ? operator.leader() : null;
  return leader?.id ?? random.pick([...membersOf(world.committed.membership)]);
}

/** Returns the undamaged nodes that are not members. */
function nonMembers(world: World): readonly SimulatedNode[] {
  const members = membersOf(world.committed.membership);
  return world.nodes.filter(({ id, disk }) => !members.has(id) && disk.image.damage === null);
}

function nodesOf(world: World, ids: readonly NodeId[]): readonly SimulatedNode[] {
  return world.nodes.filter(({ id }) => ids.includes(id));
}
