import { logIndex, type LogIndex, type Membership, type NodeId } from '@latchkey/raft';
import { createNodeService, type Standbys } from '@latchkey/node-service';
import { createReplica, HistoryLostError, LogStoreError, type Replica, type ReplicaOptions } from '@latchkey/replica';
import type { ApplyResult, StateReader } from '@latchkey/state-machine';
import { MemoryDisk } from '@latchkey/storage-memory';
import { DiskAccess, type SharedStore, type SimulatedDisk } from '../disk/disk-access.js';
import { DiskImage } from '../disk/disk-image.js';
import type { EntryChains } from '../disk/entry-chain.js';
import { simulatedStores } from '../disk/simulated-stores.js';
import type { SimulatedNetwork } from '../network/simulated-network.js';
import type { EventQueue } from '../world/event-queue.js';
import type { NodeSettings } from '../world/node-settings.js';
import { Random } from '../world/random.js';
import { SimulatedProcess } from '../world/simulated-process.js';
import type { Incarnation, Visitor } from './incarnation.js';
import { NodeClock, type MachineTime } from './node-clock.js';
import type { NodeWatcher, WatchedNode } from './node-watcher.js';
import { observedCheckpointStore } from './observed-checkpoint-store.js';
import { ObservedStateMachine } from './observed-state-machine.js';
import { nodeOptions, randomSourceOf, traceLoggers, variedOptions } from './service-parts.js';

const SOON_MS = { min: 20, max: 400 };

export type NodeWorld = {
  readonly queue: EventQueue;
  readonly network: SimulatedNetwork;
  readonly random: Random;
  /** Generates the random mark of a store claim. */
  readonly newMark: () => number;
  readonly entryChains: EntryChains;
  readonly settings: NodeSettings;
  readonly watcher: NodeWatcher;
  readonly nextIncarnationId: () => number;
  readonly committedChainAt: (index: number) => number | null;
};

/** What a process with standbys gives the node that it runs. */
export type Hosting = {
  readonly time: MachineTime;
  readonly store: SharedStore;
  readonly standbys: Standbys;
  readonly onFailed: (error: Error) => void;
};

/** A machine with its disk; processes come and go on it. */
export class SimulatedNode {
  readonly disk: SimulatedDisk;
  /** The latest process. */
  incarnation: Incarnation | null = null;
  /** Earlier processes that still run on the same store. */
  readonly replaced = new Set<Incarnation>();
  /** With standbys, it takes each new client to one of the processes. */
  balancer: ((visitor: Visitor) => void) | null = null;
  /** Whether the process is restarted after it exits. */
  isSupervised: boolean;
  /** The node's `join` setting: with an empty disk, it joins the existing cluster instead of bootstrapping one. */
  joins: boolean;
  /** The peers in the node's settings, read when a process starts. */
  configuredPeers: readonly NodeId[];

  /** @param isInitialMember whether the node belongs to the cluster's first membership */
  constructor(
    readonly id: NodeId,
    readonly time: MachineTime,
    private readonly world: NodeWorld,
    isInitialMember: boolean,
  ) {
    this.isSupervised = isInitialMember;
    this.joins = !isInitialMember;
    this.configuredPeers = world.settings.raft.initialMembership.voters;
    const image = new DiskImage(world.entryChains, new MemoryDisk(`${id}#0`, world.newMark));
    const rates = { errorRate: 0, unknownRate: 0, lieRate: 0 };
    const health = { latencyMs: () => 1, stalledUntilMs: 0, fullUntilMs: 0, ...rates, liesAboutLog: true };
    this.disk = { image, health };
  }

  get isUp(): boolean {
    return this.incarnation?.process.isAlive === true;
  }

  get isEnding(): boolean {
    return (
      this.incarnation !== null &&
      (this.incarnation.isStopping || this.incarnation.replica.status().phase === 'stopped')
    );
  }

  start(): void {
    if (this.isUp || this.balancer !== null) return;
    const incarnation = this.newIncarnation();
    this.incarnation = incarnation;
    this.world.watcher.note(this, 'start');
    incarnation.service.start().catch((error: unknown) => {
      if (!incarnation.process.isAlive) return;
      // A store that cannot be read at the start ends the process; its supervisor starts it again.
      this.world.watcher.note(this, 'startFailed', String(error));
      this.crash({ peersLearn: true }, incarnation);
    });
  }

  /** Starts another process without stopping the running one, which keeps its clients. */
  startReplacement(): void {
    if (this.incarnation !== null) this.replaced.add(this.incarnation);
    this.incarnation = null;
    this.start();
  }

  /** Builds a node that its host starts and stops. The claim may have moved on since the host saw it. */
  addHosted(hosting: Hosting): Incarnation {
    const incarnation = this.newIncarnation(hosting);
    const [latest, other] = hosting.store.hasClaim()
      ? [incarnation, this.incarnation]
      : [this.incarnation, incarnation];
    if (other !== null) this.replaced.add(other);
    this.incarnation = latest;
    return incarnation;
  }

  /** The process that a new client reaches. */
  anyIncarnation(random: Random): Incarnation | null {
    return this.replaced.size === 0 ? this.incarnation : random.pick([this.incarnation, ...this.replaced]);
  }

  killReplaced(): void {
    for (const incarnation of this.replaced) this.crash({ peersLearn: true }, incarnation);
  }

  /** Restarts a process that exited in order to rejoin, as a supervisor would. Works after the fault phase too. */
  private startSoon(): void {
    const { queue, random } = this.world;
    queue.schedule(queue.nowMs + random.between(SOON_MS.min, SOON_MS.max), () => this.start());
  }

  /** Nothing that is not on the disk survives. */
  crash({ peersLearn }: { readonly peersLearn: boolean }, incarnation = this.incarnation): void {
    if (incarnation === null || !incarnation.process.isAlive) return;
    this.world.watcher.note(this, 'crash', this.replaced.has(incarnation) ? 'of a replaced process' : '');
    incarnation.process.crash();
    incarnation.access.crashed();
    if (!this.replaced.delete(incarnation)) this.incarnation = null;
    for (const client of incarnation.clients) client.nodeGone(peersLearn);
    this.world.network.leave(this.id, incarnation.process, peersLearn);
  }

  /** Shuts down gracefully, as on a signal. Calls `onStopped` when the process has ended. */
  stop(onStopped: () => void): void {
    const incarnation = this.incarnation;
    if (incarnation === null) return;
    this.world.watcher.note(this, 'stop');
    incarnation.isStopping = true;
    const ended = (): void => {
      if (!incarnation.process.isAlive) return;
      this.crash({ peersLearn: true }, incarnation);
      onStopped();
    };
    incarnation.service.stop().then(ended, ended);
  }

  /** Replaces the machine with an empty one that has the same node id. The node must be down. */
  replaceMachine(): void {
    this.exchangeDisk();
    this.joins = true;
    this.world.network.replaceMachine(this.id);
    this.world.watcher.note(this, 'wiped');
  }

  /** Replaces the disk with an empty one. The node must be down. */
  exchangeDisk(): void {
    this.killReplaced();
    const { image } = this.disk;
    image.wipe(`${this.id}#${image.historyCount + 1}`);
  }

  /** Returns every membership that the node could use, given its disk. @param first the cluster's initial membership */
  knownMemberships(first: Membership | undefined): readonly Membership[] {
    const { checkpoint } = this.disk.image;
    const base = checkpoint?.membership ?? (this.joins ? undefined : first);
    return [...(base === undefined ? [] : [base]), ...this.disk.image.membershipsAfter(0)];
  }

  /** To be called when a successful response leaves: the state that it reveals must be durable. */
  responded(client: string, incarnation: Incarnation | null): void {
    const index = incarnation?.reader.lastApplied ?? 0;
    if (index > 0) this.world.watcher.acknowledged(client, logIndex(index));
  }

  private newIncarnation(hosting?: Hosting): Incarnation {
    const { queue, network, settings, watcher } = this.world;
    const incarnationId = this.world.nextIncarnationId();
    const watched: WatchedNode = { id: this.id, disk: this.disk, incarnation: null };
    const schedule = (run: () => void): unknown => queue.schedule(queue.nowMs, run);
    const process = new SimulatedProcess(
      (run) => void schedule(run),
      () => this.crash({ peersLearn: true }, watched.incarnation),
    );
    const clock = new NodeClock(queue, process, hosting?.time ?? this.time, {
      workPerStep: settings.workPerStep,
      random: new Random(incarnationId, 'work'),
      onTurnEnded: () => {
        if (process.isAlive) watcher.turnEnded(watched);
      },
    });
    const access = this.newAccess(process, watched);
    access.shared = hosting?.store;
    const stores = simulatedStores(access);
    const service = createNodeService({
      options: { ...nodeOptions(this, settings), ...(hosting && { standbys: hosting.standbys }) },
      stores: {
        ...stores,
        checkpoints: observedCheckpointStore(stores.checkpoints, (version) => {
          if (process.isAlive) watcher.valueMissing(this, version, reader);
        }),
        verifier: null,
      },
      transport: network.transport(this.id, process),
      clock,
      random: randomSourceOf(new Random(incarnationId, 'node service')),
      loggers: traceLoggers((level, message) => {
        if (process.isAlive) watcher.note(this, level, message);
      }),
      createReplica: (options) => this.newReplica(options, process, watched, () => reader),
    });
    const { replica } = service.node;
    const reader: StateReader = service.node.state.reader;
    const initial = { term: 0, isLeader: false, touchCount: 0, hasDiverged: false, isStopping: false } as const;
    const incarnation: Incarnation = {
      incarnationId,
      process,
      service,
      replica,
      reader,
      access,
      clients: new Set(),
      ...initial,
    };
    watched.incarnation = incarnation;
    this.observe(incarnation, watched, hosting?.onFailed ?? ((error) => this.failed(error, incarnation)));
    return incarnation;
  }

  private newReplica(
    options: ReplicaOptions<ApplyResult>,
    process: SimulatedProcess,
    watched: WatchedNode,
    reader: () => StateReader,
  ): Replica<ApplyResult> {
    const { settings, watcher } = this.world;
    if (options.checkpoints === null) throw new TypeError('the node service must configure checkpoints');
    const stateMachine = new ObservedStateMachine(
      options.checkpoints.stateMachine,
      (entry) => {
        if (process.portCalled()) watcher.applied(watched, entry, reader());
      },
      (position) => {
        if (process.portCalled()) watcher.restored(watched, position, reader());
      },
    );
    return createReplica({
      ...variedOptions(options, settings, stateMachine),
      stateHash: () => (watched.incarnation?.hasDiverged === true ? `${this.id} has diverged` : reader().stateHash),
    });
  }

  private newAccess(process: SimulatedProcess, watched: WatchedNode): DiskAccess {
    const { queue, random, watcher, committedChainAt } = this.world;
    return new DiskAccess(this.disk, process, {
      queue,
      random,
      committedChainAt,
      onStoreReset: () => watcher.storeReset(this),
      onWritten: (write) => watcher.diskWritten(watched, write),
      onCheckpoint: (write) => watcher.checkpointWritten(watched, write),
    });
  }

  private observe(incarnation: Incarnation, watched: WatchedNode, onFailed: Hosting['onFailed']): void {
    const { watcher } = this.world;
    const { process } = incarnation;
    const { events } = incarnation.service;
    events.onRoleChanged(({ role, term }) => {
      if (!process.isAlive) return;
      Object.assign(incarnation, { term, isLeader: role === 'leader' });
      watcher.roleChanged(watched, role, term);
    });
    incarnation.service.node.onServingLeaderChanged((leaderId) => {
      if (process.isAlive) for (const client of incarnation.clients) client.announce([this.id, leaderId]);
    });
    events.onSnapshotTransfer(({ peer, direction, state }) => {
      if (process.isAlive) watcher.note(this, `snapshot ${direction} ${state}`, peer);
    });
    events.onRemoved(() => {
      if (!process.isAlive) return;
      watcher.note(this, 'removed');
      // Some supervisors restart a removed node, and others do not.
      this.isSupervised = this.world.random.chance(0.5);
      this.crash({ peersLearn: true }, incarnation);
    });
    events.onFailed((error) => {
      if (process.isAlive) onFailed(error);
    });
  }

  private failed(error: Error, incarnation: Incarnation): void {
    const { watcher } = this.world;
    if (error instanceof HistoryLostError) {
      watcher.note(this, 'historyLost', error.message);
      this.crash({ peersLearn: true }, incarnation);
      this.startSoon();
      return;
    }
    if (!(error instanceof LogStoreError)) return watcher.failed(this, error);
    const isDamaged = error.code === 'corrupt' && this.disk.image.damage !== null;
    const isFenced = error.code === 'fenced' && this.replaced.has(incarnation);
    if (!isDamaged && !isFenced) return watcher.failed(this, error);
    watcher.note(this, error.code, error.message);
    this.crash({ peersLearn: true }, incarnation);
  }

  /** The applied index of the current process; 0 if the node is down. */
  get appliedIndex(): LogIndex | 0 {
    return this.incarnation?.replica.status().appliedIndex ?? 0;
  }
}
