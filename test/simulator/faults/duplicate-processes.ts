import type { NodeId, Term } from '@latchkey/raft';
import type { Incarnation } from '../node/incarnation.js';
import type { SimulatedNode } from '../node/simulated-node.js';
import type { Random } from '../world/random.js';
import type { World } from '../world/world.js';

/** The mean time for which a replaced process cannot notice its replacement: enough for its clients' leases to expire. */
const UNAWARE_LEASE_TTLS = 2;

/**
 * Starts a second process on the store of a running node, as a start-first deploy does, or a platform that takes the
 * first for dead (FAILURE-MODES 33). Clients reach either process, and each peer changes over at a time of its own.
 */
export class DuplicateProcesses {
  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {
    if (world.plan.faults.twoMajorities === undefined) world.onElected = (term) => this.preventTwoMajorities(term);
    world.onStoreReset = (id) => this.preventSecondRejoin(id);
  }

  strike(): void {
    const { world, random } = this;
    const claimed = world.nodes.filter(({ incarnation }) => incarnation !== null && incarnation.access.claim !== null);
    const node = claimed.length === 0 ? null : random.pick(claimed);
    const old = node?.incarnation ?? null;
    if (node === null || old === null) return;
    const durationMs = random.exponential(UNAWARE_LEASE_TTLS * world.plan.leaseTtlMs);
    const state = random.pick(['healthy', 'cut from its store', 'frozen'] as const);
    world.note(node, 'replaced', `${state}, ${Math.round(durationMs)} ms`);
    if (state === 'cut from its store') old.access.cutUntilMs = world.nowMs + durationMs;
    if (state === 'frozen') old.process.pause();
    // An earlier suspension would otherwise set back the clock that it shares with its replacement.
    old.process.onResume = () => undefined;
    if (old.process.paused) world.queue.schedule(world.nowMs + durationMs, () => old.process.resume());
    node.startReplacement();
    for (const peer of world.nodes) {
      const delayMs = random.exponential(random.pick([world.plan.electionTimeoutMs, durationMs]));
      world.queue.schedule(world.nowMs + delayMs, () => world.network.redirect(node.id, old.process, peer.id));
    }
  }

  /**
   * Keeps to the limit in docs/reference/consistency.md: once a later term has a leader, a replaced process of an
   * earlier term reaches no other voter. It keeps its clients, and a sole voter also its learners.
   */
  private preventTwoMajorities(electedTerm: Term): void {
    for (const node of this.world.nodes) {
      for (const old of node.replaced) if (old.access.isFenced && old.term < electedTerm) this.cutFromVoters(node, old);
    }
  }

  /** Keeps to the other limit there: once a node rejoins, its replaced processes reach no peer. */
  private preventSecondRejoin(id: NodeId): void {
    const { nodes, network } = this.world;
    for (const { process } of nodes.find((node) => node.id === id)?.replaced ?? [])
      for (const peer of nodes) network.redirect(id, process, peer.id);
  }

  private cutFromVoters(node: SimulatedNode, { replica, process }: Incarnation): void {
    const { voters, votersOutgoing } = replica.status().membership;
    for (const voter of [...voters, ...votersOutgoing]) this.world.network.redirect(node.id, process, voter);
  }
}
