import { logIndex, nodeId, type LogIndex, type LogPosition, type NodeId, type Role, type Term } from '@latchkey/raft';
import type { ApplyResult, StateReader } from '@latchkey/state-machine';
import type { CheckpointWrite, DiskWrite } from '../disk/disk-image.js';
import { EntryChains } from '../disk/entry-chain.js';
import { AllInvariants, type Violation } from '../invariants/all-invariants.js';
import { NO_BELIEFS, type ClientBeliefs } from '../invariants/client-beliefs.js';
import { CommittedLog } from '../invariants/committed-log.js';
import { voterSetsOf } from '../invariants/quorum.js';
import { SimulatedNetwork, type NetworkBehaviour } from '../network/simulated-network.js';
import type { NodeWatcher, WatchedNode } from '../node/node-watcher.js';
import type { VersionId } from '../node/observed-checkpoint-store.js';
import type { AppliedEntry } from '../node/observed-state-machine.js';
import { SimulatedNode } from '../node/simulated-node.js';
import type { SimulationPlan } from '../plan.js';
import { EventQueue } from './event-queue.js';
import { nodeSettings } from './node-settings.js';
import { Random } from './random.js';
import { Trace, type TraceLine } from './trace.js';

/** Used to queue a microtask after those that an event has already queued. */
const SETTLED = Promise.resolve();

/** Latencies in the absence of faults. */
const CALM_LATENCY_MS = { min: 0.2, max: 1.5 };
const CALM_DISK_MS = { min: 0.3, max: 3 };
const CALM_TURN_MS = { min: 0.02, max: 0.1 };
/** A follower's status is checked once per this many writes. That is enough, because a violation would still show. */
const FOLLOWER_TOUCHES = 4;
/**
 * Repeated applies compare the state hash only at every nth index. Each hash covers all earlier ones, so a divergence
 * is still detected.
 */
const HASH_EVERY = 4;
const CONNECT_MS = { min: 5, max: 50 };
const SILENCE_TIMEOUT_MS = 3_000;
/** Clocks drift a little even without faults. Clients tolerate one percent. */
const USUAL_CLOCK_DRIFT = 0.002;
const MAX_CLOCK_DRIFT = 0.1;

/** One simulated cluster in virtual time: its nodes, network and disks, and the invariants that observe them. */
export class World implements NodeWatcher {
  readonly queue = new EventQueue();
  readonly trace: Trace;
  readonly nodes: readonly SimulatedNode[];
  readonly network: SimulatedNetwork;
  readonly invariants: AllInvariants;
  readonly committed: CommittedLog;
  /** The first violation, which ends the run. */
  violation: Violation | null = null;
  behaviour: NetworkBehaviour;
  /** Called with each command's result when the first node applies it. */
  onCommitted: (result: ApplyResult, state: StateReader, term: Term) => void = () => undefined;
  /** Called when a process wins an election. */
  onElected: (term: Term) => void = () => undefined;
  /** Called when a node empties its store in order to rejoin. */
  onStoreReset: (node: NodeId) => void = () => undefined;
  /** Called when a call of the SDK fails, or a client loses its session. */
  onClientFailed: (client: string, code: string) => void = () => undefined;
  /** The sessions and locks that clients believe they hold, for the invariants to check. */
  beliefs: ClientBeliefs = NO_BELIEFS;
  /** The maximum clock drift in either direction, as a fraction. */
  readonly clockDrift: number;
  /** The phase with faults has ended. */
  areFaultsOver = false;
  eventCount = 0;

  constructor(
    readonly plan: SimulationPlan,
    listener: ((line: TraceLine) => void) | null = null,
  ) {
    this.trace = new Trace(listener);
    this.clockDrift = Math.max(USUAL_CLOCK_DRIFT, MAX_CLOCK_DRIFT * (plan.faults.clockDrift ?? 0));
    const { nodeCount, spareCount } = plan;
    const ids = Array.from({ length: nodeCount + spareCount }, (_, position) => nodeId(`n${position + 1}`));
    const initialMembers = ids.slice(0, nodeCount);
    this.behaviour = this.calmNetwork();
    this.network = this.createNetwork(ids);
    const settings = nodeSettings(plan, initialMembers);
    this.nodes = this.createNodes(ids, settings);
    const disks = new Map(this.nodes.map(({ id, disk }) => [id, disk.image]));
    this.committed = new CommittedLog(disks, settings.raft.initialMembership);
    this.invariants = new AllInvariants((violation) => this.violate(violation), {
      view: this.committed,
      beliefs: () => this.beliefs,
      limits: { maxInFlightAppends: settings.raft.maxInFlightAppends, maxAppendBytes: settings.raft.maxAppendBytes },
    });
  }

  get nowMs(): number {
    return this.queue.nowMs;
  }

  /**
   * Runs until `untilMs`, a violation, or `isDone`, which is checked after each event. Returns whether `isDone` held.
   */
  runUntil(untilMs: number, isDone: () => boolean = () => false): Promise<boolean> {
    return new Promise((resolve, reject) => {
      // A `nextTick` callback queued from a microtask runs once all microtasks, including nested ones, are done. That
      // is much cheaper than a turn of Node's event loop.
      const goOnLater = (): void => process.nextTick(goOn);
      const goOn = (): void => {
        try {
          const isEnded = this.runUntilReactions(untilMs, isDone);
          if (isEnded === null) void SETTLED.then(goOnLater);
          else resolve(isEnded);
        } catch (error) {
          reject(error);
        }
      };
      // Drain pending microtasks before the first event too.
      void SETTLED.then(goOnLater);
    });
  }

  /** Resolves after `ms` of simulation time, which no clock fault affects. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.queue.schedule(this.nowMs + ms, resolve));
  }

  violate(violation: Violation): void {
    if (this.violation !== null) return;
    this.violation = violation;
    this.trace.note(this.nowMs, null, 'violation', { detail: `${violation.invariant}: ${violation.message}` });
  }

  calmNetwork(): NetworkBehaviour {
    const random = new Random(this.plan.seed, 'latency');
    return {
      latencyMs: () => random.between(CALM_LATENCY_MS.min, CALM_LATENCY_MS.max),
      connectDelayMs: () => random.between(CONNECT_MS.min, CONNECT_MS.max),
      silenceTimeoutMs: SILENCE_TIMEOUT_MS,
      dropRate: 0,
      duplicateRate: 0,
      reorders: false,
      deliversStale: false,
    };
  }

  diskWritten(node: WatchedNode, write: DiskWrite): void {
    const { image } = node.disk;
    if (node.incarnation !== null) node.incarnation.touchCount += 1;
    this.trace.note(this.nowMs, node.id, 'disk', {
      first: image.lastIndex,
      second: image.hardState.currentTerm,
      detail: write.removedFrom === null ? (image.hardState.votedFor ?? '') : `cut ${write.removedFrom}`,
    });
    this.invariants.diskWritten({ node: node.id, disk: image, ...write });
  }

  checkpointWritten(node: WatchedNode, write: CheckpointWrite): void {
    const { image } = node.disk;
    if (node.incarnation !== null) node.incarnation.touchCount += 1;
    const { kind } = write;
    this.trace.note(this.nowMs, node.id, kind, {
      first: kind === 'compact' ? image.base.index : image.checkpointIndex,
    });
    this.invariants.checkpointWritten({ node: node.id, disk: image, ...write });
  }

  restored(node: WatchedNode, position: LogPosition, { stateHash }: Pick<StateReader, 'stateHash'>): void {
    if (node.incarnation !== null) node.incarnation.touchCount += FOLLOWER_TOUCHES;
    this.trace.note(this.nowMs, node.id, 'restored', { first: position.index, second: position.term });
    this.invariants.restored({ node: node.id, position, stateHash });
  }

  applied(node: WatchedNode, { index, term, command, result }: AppliedEntry, state: StateReader): void {
    const isFirst = index === this.committed.committedIndex + 1;
    const stateHash = isFirst || index % HASH_EVERY === 0 ? state.stateHash : null;
    // Only the first apply traces the hash. `StateMachineSafety` checks that later ones match it.
    const detail = isFirst && stateHash !== null ? stateHash : '';
    this.trace.note(this.nowMs, node.id, 'apply', { first: index, second: term, detail });
    const fact = { node: node.id, index, term, command, result, stateHash, isFirst, nowMs: this.nowMs };
    if (!isFirst) return this.invariants.applied(fact);
    if (result !== null) this.noteEffects(result);
    if (!this.committed.commit({ index, term }, node.incarnation?.term || term)) {
      const message = `${node.id} applied entry ${index}/${term}, which no disk holds after the committed log`;
      this.violate({ invariant: 'durableQuorum', message });
      return;
    }
    if (result !== null) this.onCommitted(result, state, term);
    this.invariants.applied(fact);
  }

  valueMissing(node: WatchedNode, record: VersionId, state: StateReader): void {
    this.note(node, 'value missing', `${record.modRevision}`);
    if (node.disk.health.lieRate > 0) return;
    const [isReadable, appliedIndex] = [state.isReadable(record), logIndex(state.lastApplied)];
    this.invariants.valueMissing({ node: node.id, record, isReadable, appliedIndex, disk: node.disk.image });
  }

  acknowledged(client: string, index: LogIndex): void {
    this.invariants.acknowledged({ client, index });
  }

  roleChanged(node: WatchedNode, role: Role, term: Term): void {
    this.trace.note(this.nowMs, node.id, role, { first: term });
    const { incarnation } = node;
    if (incarnation === null) return;
    incarnation.touchCount += FOLLOWER_TOUCHES;
    this.invariants.roleChanged({ node: node.id, role, term, status: incarnation.replica.status() });
    if (role === 'leader') this.onElected(term);
  }

  turnEnded(node: WatchedNode): void {
    const { incarnation } = node;
    // Check only after writes and role changes. Any other change of the status shows at the next check.
    if (incarnation === null || incarnation.touchCount < (incarnation.isLeader ? 1 : FOLLOWER_TOUCHES)) return;
    incarnation.touchCount = 0;
    // Its status describes a store that no longer exists. What it sends, applies and serves is still checked.
    if (incarnation.access.isEmptiedByAnother) return;
    this.invariants.turnEnded({
      node: node.id,
      process: incarnation.incarnationId,
      status: incarnation.replica.status(),
    });
  }

  /** A node may reset its store only after it has stopped being a voter (FAILURE-MODES 32). */
  storeReset(node: WatchedNode): void {
    this.note(node, 'store reset');
    this.onStoreReset(node.id);
    if (!voterSetsOf(this.committed.membership).some((voters) => voters.includes(node.id))) return;
    this.violate({ invariant: 'silentWhenLost', message: `${node.id} gives up its history, and has a vote` });
  }

  failed(node: WatchedNode, error: Error): void {
    const { stack = '' } = error;
    this.violate({ invariant: 'replicaFailed', message: `${node.id} stopped for good: ${error.message}`, stack });
  }

  note(node: WatchedNode, what: string, detail = ''): void {
    this.trace.note(this.nowMs, node.id, what, { detail });
  }

  /** Traces an entry's lease changes and lock grants, once for the whole cluster. */
  private noteEffects({ leaseChanges, grants }: ApplyResult): void {
    for (const change of leaseChanges) {
      const detail = change.type === 'ended' ? `${change.leaseId} ${change.reason}` : change.leaseId;
      this.trace.note(this.nowMs, null, `lease ${change.type}`, { detail });
    }
    for (const { name, leaseId, fencingToken } of grants) {
      this.trace.note(this.nowMs, null, 'lock granted', { first: fencingToken, detail: `${name} ${leaseId}` });
    }
  }

  /**
   * Runs events until microtasks must be drained, and then returns null. Otherwise returns the result of `runUntil`.
   */
  private runUntilReactions(untilMs: number, isDone: () => boolean): boolean | null {
    while (this.violation === null) {
      if (isDone()) return true;
      if (!this.queue.runNext(untilMs)) return isDone();
      this.eventCount += 1;
      if (!this.queue.wasQuiet) return null;
    }
    return false;
  }

  private createNetwork(ids: readonly NodeId[]): SimulatedNetwork {
    return new SimulatedNetwork(ids, {
      queue: this.queue,
      random: new Random(this.plan.seed, 'network'),
      behaviour: () => this.behaviour,
      onSent: (fact) => this.invariants.sent(fact),
      onDelivered: ({ from, to, message }) => {
        const raft = message.type === 'raft' ? message.message : null;
        this.trace.note(this.nowMs, to, raft?.type ?? message.type, { first: raft?.term ?? 0, detail: from });
      },
    });
  }

  private createNodes(ids: readonly NodeId[], settings: ReturnType<typeof nodeSettings>): SimulatedNode[] {
    const incarnations = new Random(this.plan.seed, 'incarnations');
    const random = new Random(this.plan.seed, 'nodes');
    const entryChains = new EntryChains();
    const disk = new Random(this.plan.seed, 'disk');
    const marks = new Random(this.plan.seed, 'marks');
    const world = {
      queue: this.queue,
      network: this.network,
      random: disk,
      newMark: () => marks.bits48(),
      entryChains,
      settings,
      watcher: this,
      committedChainAt: (index: number) => this.committed.committedChainAt(index),
      nextIncarnationId: () => incarnations.integer(0, 2 ** 31) * 2 ** 16 + incarnations.integer(0, 2 ** 16 - 1),
    };
    const drift = this.clockDrift;
    return ids.map((id, position) => {
      const turnDelayMs = (): number => random.between(CALM_TURN_MS.min, CALM_TURN_MS.max);
      const time = { rate: 1 + random.between(-drift, drift), lostMs: 0, wallOffsetMs: 0, turnDelayMs };
      const node = new SimulatedNode(id, time, world, position < this.plan.nodeCount);
      node.disk.health.latencyMs = () => disk.between(CALM_DISK_MS.min, CALM_DISK_MS.max);
      return node;
    });
  }
}
