import type { NodeId } from '@latchkey/raft';
import type { Workload } from './clients/workload.js';
import { bandwidthOf } from './faults/network-faults.js';
import type { Operator } from './faults/operator.js';
import { isJoint, isQuorum, isSameMembership, membersOf, voterSetsOf } from './invariants/quorum.js';
import { freezeFaults, rewriteSettings, type Serving } from './liveness-topology.js';
import type { SimulatedNode } from './node/simulated-node.js';
import { checksStoreIdentity } from './plan.js';
import type { World } from './world/world.js';

/** See docs/internals/simulation.md. */
const ELECTION_TIMEOUTS_ALLOWED = 10;
/** The driver's longest pause between two attempts to load a store that had failed. */
const STORE_RELOAD_PAUSE_MS = 2_000;
/** The time to detect a silently broken connection and open a new one. */
const RECONNECT_MS = 3_500;
const CONVERGENCE_MS = 60_000;
/** The owner of a partition whose last owners crashed delays its start by up to five minutes. */
const GROUP_CONVERGENCE_MS = CONVERGENCE_MS + 300_000;
/** The last deploy and its rollback may wait out twelve grace periods. */
const JOB_CONVERGENCE_MS = 300_000;
const SERVE_AGAIN_MS = 1_000;
/** Clients give up after ten seconds. */
const DRAIN_MS = 15_000;
const CONVERGENCE_POLL_MS = 100;
/** The time allowed after a lease's TTL for it to expire (FAILURE-MODES 40), and for every node to apply that. */
const LEASE_LATE_MS = 3_000;
/** How long to check that restarted, removed nodes do not disrupt the cluster. */
const QUIET_ELECTION_TIMEOUTS = 5;

/**
 * The liveness phase, which follows the fault phase. A connected quorum must serve within ten election timeouts, plus
 * the time to reload and reconnect, whatever the other nodes do. Then all members return, and must converge.
 */
export async function checkLiveness(world: World, workload: Workload, operator: Operator): Promise<void> {
  const quorum = freezeFaults(world, operator.possibleTargets);
  await checkQuorumServes(world, workload, quorum);
  if (world.violation === null) await checkConvergence(world, workload);
  if (world.violation === null) await checkRemovedAreQuiet(world);
  const [unanswered] = operator.unanswered;
  if (unanswered !== undefined) reportViolation(world, `${unanswered} was never answered`);
}

/** A snapshot needs 2 s for each chunk on a narrow link, where the manual promises no time. It must still end, to converge. */
function awaitsNarrowSnapshot(
  world: World,
  leaders: readonly SimulatedNode[],
  quorum: readonly SimulatedNode[],
): boolean {
  const peers = leaders.flatMap(({ incarnation }) => incarnation?.replica.status().progress ?? []);
  const isAwaited = peers.some(({ peer, state }) => state === 'snapshot' && quorum.some(({ id }) => id === peer));
  return isAwaited && bandwidthOf(world.plan, 'peers').bytesPerMs !== undefined;
}

async function checkQuorumServes(world: World, workload: Workload, { nodes: quorum, isCut }: Serving): Promise<void> {
  const allowedMs = world.plan.electionTimeoutMs * ELECTION_TIMEOUTS_ALLOWED + STORE_RELOAD_PAUSE_MS + RECONNECT_MS;
  const deadlineMs = world.nowMs + allowedMs;
  const leaders = (): readonly SimulatedNode[] =>
    quorum.filter(
      ({ incarnation }) => incarnation?.isLeader === true && incarnation.replica.status().role === 'leader',
    );
  const hasLeader = await world.runUntil(deadlineMs, () => leaders().length > 0);
  if (!hasLeader && !isSomebodyElectable(world)) {
    // Raft cannot elect a leader here: every node that reaches a majority is behind a voter that it needs.
    return world.trace.note(world.nowMs, null, 'liveness excused');
  }
  if (!hasLeader)
    return reportViolation(world, `no leader among ${quorum.map(({ id }) => id).join(', ')} within ${allowedMs} ms`);
  // With cut links, not every node reaches the leader, so clients connect to the leader itself. Otherwise they avoid
  // removed nodes: each one that does not know of its removal would delay them by half a second.
  const serving = (): readonly SimulatedNode[] =>
    isCut && leaders().length > 0 ? leaders() : membersAmong(quorum, world);
  const prober = workload.prober(() => serving().map(({ id }) => id));
  const probing = prober.writeAndRead();
  const probed = await settled(world, deadlineMs, probing);
  // The leader that was found above may have been one from the fault phase, which had lost its quorum already.
  const isLeaderless = leaders().length === 0 && !isSomebodyElectable(world);
  if (probed !== true && (isLeaderless || awaitsNarrowSnapshot(world, leaders(), quorum))) {
    void probing.then(() => prober.close());
    return world.trace.note(world.nowMs, null, 'liveness excused');
  }
  if (probed !== true) return reportViolation(world, `no fresh write and read by the quorum within ${allowedMs} ms`);
  const granted = await settled(world, deadlineMs, prober.takesLocksInOrder());
  if (granted !== true)
    reportViolation(world, `three who waited for a lock were not granted it in turn within ${allowedMs} ms`);
  void prober.close();
}

/**
 * Whether some node can reach a quorum whose logs are no newer than its own (Raft §5.4.1). A long chain may have none.
 * A starting node counts only if it can reach the majority that must admit it (docs/internals/decisions/0012).
 */
export function isSomebodyElectable({ nodes, network, committed, plan }: World): boolean {
  const voters = new Set(voterSetsOf(committed.membership).flat());
  const up = nodes.filter(({ id, isUp }) => isUp && voters.has(id));
  // The first start of a cluster needs all its members, not only a majority.
  const isFirstStart =
    checksStoreIdentity(plan) &&
    committed.committedIndex === 0 &&
    up.every(({ disk }) => disk.image.identity.founders === null);
  const reachesAll = ({ id }: SimulatedNode): boolean =>
    up.length === voters.size && up.every((other) => other.id === id || network.areLinked(id, other.id));
  if (isFirstStart && !up.some(reachesAll)) return false;
  const isAdmissible = (node: SimulatedNode): boolean => {
    const reached = up.filter((voter) => voter === node || network.areLinked(node.id, voter.id)).map(({ id }) => id);
    return isQuorum(committed.membership, (voter) => reached.includes(voter));
  };
  const running = up.filter((node) => node.incarnation?.replica.status().phase === 'running' || isAdmissible(node));
  const isElectable = (candidate: SimulatedNode): boolean => {
    const grants = running.filter(
      (voter) => voter === candidate || (network.areLinked(candidate.id, voter.id) && isUpToDate(candidate, voter)),
    );
    const granting = new Set(grants.map(({ id }) => id));
    return isQuorum(committed.membership, (voter) => granting.has(voter));
  };
  return running.some(isElectable);
}

function isUpToDate({ disk: { image: candidate } }: SimulatedNode, { disk: { image: voter } }: SimulatedNode): boolean {
  const [candidateTerm, voterTerm] = [candidate.termAt(candidate.lastIndex) ?? 0, voter.termAt(voter.lastIndex) ?? 0];
  return candidateTerm > voterTerm || (candidateTerm === voterTerm && candidate.lastIndex >= voter.lastIndex);
}

/** Heals the network and starts all members. They must converge, and the leases of closed clients must end. */
async function checkConvergence(world: World, workload: Workload): Promise<void> {
  world.network.healAll();
  rewriteSettings(world);
  const members = membersOfCluster(world);
  for (const node of members) node.start();
  world.trace.note(world.nowMs, null, 'healAll');
  await world.runUntil(world.nowMs + SERVE_AGAIN_MS);
  await checkWatchersProgress(world);
  await withinConvergence(world, 'the fleet did not settle', () => workload.fleet?.whatIsUnsettled() ?? null);
  const unsettled = (): string | null => workload.group?.whatIsUnsettled() ?? null;
  await withinConvergence(world, 'the partitions did not settle', unsettled, GROUP_CONVERGENCE_MS);
  workload.jobs?.clusterHealed();
  const unfinished = (): string | null => workload.jobs?.whatIsUnsettled() ?? null;
  await withinConvergence(world, 'the job did not settle', unfinished, JOB_CONVERGENCE_MS);
  if (world.violation !== null) return;
  workload.end();
  await world.runUntil(world.nowMs + DRAIN_MS, () => workload.runningCount === 0);
  // A change that was pending when the network healed may have added a node that is down.
  for (const node of membersOfCluster(world)) if (!members.includes(node)) node.start();
  await withinConvergence(world, 'the nodes did not come to one state');
  const isResolved = (): boolean =>
    membersOfCluster(world).every(({ incarnation }) => incarnation !== null && incarnation.reader.leases().next().done);
  await within(world, world.plan.leaseTtlMs + LEASE_LATE_MS, isResolved, 'leases outlive their clients');
  await withinConvergence(world, 'the nodes did not come to one state in the end');
}

/** Checks that every watcher that is behind makes progress, however slowly. */
async function checkWatchersProgress(world: World): Promise<void> {
  const { watchOrder } = world.invariants;
  const { lastRevision } = watchOrder;
  const before = watchOrder.awaited(lastRevision);
  const silent = (): readonly string[] => {
    const now = watchOrder.awaited(lastRevision);
    return before.filter((what) => now.includes(what));
  };
  const deadlineMs = world.nowMs + CONVERGENCE_MS;
  while (world.violation === null && world.nowMs < deadlineMs && silent().length > 0) {
    await world.runUntil(world.nowMs + CONVERGENCE_POLL_MS);
  }
  const [first] = silent();
  if (first !== undefined) reportViolation(world, `${first}, and was given nothing for ${CONVERGENCE_MS} ms`);
}

/** Restarts removed nodes, which may not know of their removal. They must not change the members' terms, or lead. */
async function checkRemovedAreQuiet(world: World): Promise<void> {
  const members = membersOfCluster(world);
  const removed = world.nodes.filter(({ disk }) => disk.image.damage === null && disk.image.lastIndex > 0);
  const nonMembers = removed.filter((node) => !members.includes(node));
  if (nonMembers.length === 0) return;
  const termsBefore = termsOf(members);
  for (const node of nonMembers) node.start();
  world.trace.note(world.nowMs, null, 'removed start', { detail: nonMembers.map(({ id }) => id).join(' ') });
  await world.runUntil(world.nowMs + QUIET_ELECTION_TIMEOUTS * world.plan.electionTimeoutMs);
  const terms = termsOf(members);
  if (terms !== termsBefore)
    reportViolation(world, `those who were removed disturb: terms ${termsBefore} became ${terms}`);
  const leader = nonMembers.find(({ incarnation }) => incarnation?.replica.status().role === 'leader');
  if (leader !== undefined) reportViolation(world, `${leader.id} was removed, and leads`);
}

const termsOf = (nodes: readonly SimulatedNode[]): string =>
  nodes.map(({ incarnation }) => incarnation?.replica.status().currentTerm ?? 'none').join(' ');

/** Returns the committed members, except those that cannot recover from a damaged disk. */
function membersOfCluster(world: World): readonly SimulatedNode[] {
  const members: ReadonlySet<NodeId> = membersOf(world.committed.membership);
  return world.nodes.filter(({ id, disk }) => members.has(id) && (isScrubbed(world) || isSound(disk.image)));
}

/** With scrubbing, all damage is detected, and the node rejoins with an empty store. */
const isScrubbed = ({ plan }: World): boolean => plan.faults.bitRot !== undefined;

/** A wiped or rolled-back disk counts as usable, because its node rejoins automatically. */
function isSound({ damage }: SimulatedNode['disk']['image']): boolean {
  return damage === null || damage.type === 'lost';
}

/** Describes why the members have not converged; null if all have the same state and the same non-joint membership. */
function whatDiffers(world: World): string | null {
  const { membership } = world.committed;
  if (isJoint(membership)) return 'the membership is joint';
  const states = new Map<string, NodeId>();
  for (const { id, incarnation } of membersOfCluster(world)) {
    if (incarnation === null) return `${id} is down`;
    const { rejoining, phase, appliedIndex, membership: known } = incarnation.replica.status();
    if (rejoining !== null) return `${id} is not back (${rejoining}), and ${phase}`;
    if (!isSameMembership(known, membership)) return `${id} knows another membership`;
    states.set(`${appliedIndex} ${incarnation.reader.stateHash}`, id);
  }
  return states.size === 1 ? null : [...states].map(([state, id]) => `${id}: ${state}`).join(', ');
}

async function withinConvergence(
  world: World,
  otherwise: string,
  differs: (world: World) => string | null = whatDiffers,
  allowedMs: number = CONVERGENCE_MS,
): Promise<void> {
  const deadlineMs = world.nowMs + allowedMs;
  while (world.violation === null) {
    const difference = differs(world);
    if (difference === null) return;
    if (world.nowMs >= deadlineMs) return reportViolation(world, `${otherwise} within ${allowedMs} ms: ${difference}`);
    await world.runUntil(world.nowMs + CONVERGENCE_POLL_MS);
  }
}

async function within(world: World, allowedMs: number, condition: () => boolean, otherwise: string): Promise<void> {
  const deadlineMs = world.nowMs + allowedMs;
  while (world.violation === null && !condition()) {
    if (world.nowMs >= deadlineMs) return reportViolation(world, `${otherwise} within ${allowedMs} ms`);
    await world.runUntil(world.nowMs + CONVERGENCE_POLL_MS);
  }
}

function reportViolation(world: World, message: string): void {
  if (world.violation === null) world.violate({ invariant: 'liveness', message });
}

/** Runs the simulation until the promise resolves. Returns undefined if the deadline or a violation comes first. */
async function settled<Result>(
  world: World,
  deadlineMs: number,
  promise: Promise<Result>,
): Promise<Result | undefined> {
  let result: { readonly value: Result } | null = null;
  void promise.then((value) => {
    result = { value };
  });
  await world.runUntil(deadlineMs, () => result !== null);
  // The compiler narrows `result` to null, because it does not see the callback's assignment.
  const ended = result as { readonly value: Result } | null;
  return ended?.value;
}

export function membersAmong(nodes: readonly SimulatedNode[], { committed }: World): readonly SimulatedNode[] {
  const members = membersOf(committed.membership);
  return nodes.filter(({ id }) => members.has(id));
}
