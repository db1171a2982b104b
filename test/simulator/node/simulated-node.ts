import {
  logIndex,
  type LogIndex,
  type LogPosition,
  type Membership,
  type NodeId,
  type Role,
  type Term,
} from '@latchkey/raft';
import type { NodeAnnouncement } from '@latchkey/contracts';
import { createNodeService, type NodeService } from '@latchkey/node-service';
import { createReplica, HistoryLostError, LogStoreError, type Replica, type ReplicaOptions } from '@latchkey/replica';
import type { ApplyResult, StateReader } from '@latchkey/state-machine';
import { MemoryDisk } from '@latchkey/storage-memory';
import { DiskAccess, type SimulatedDisk } from '../disk/disk-access.js';
import { DiskImage, type CheckpointWrite, type DiskWrite } from '../disk/disk-image.js';
import type { EntryChains } from '../disk/entry-chain.js';
import { simulatedStores } from '../disk/simulated-stores.js';
import type { SimulatedNetwork } from '../network/simulated-network.js';
import type { EventQueue } from '../world/event-queue.js';
import type { NodeSettings } from '../world/node-settings.js';
import { Random } from '../world/random.js';
import { SimulatedProcess } from '../world/simulated-process.js';
import { NodeClock, type MachineTime } from './node-clock.js';
import { observedCheckpointStore, type VersionId } from './observed-checkpoint-store.js';
import { ObservedStateMachine, type AppliedEntry } from './observed-state-machine.js';
import { nodeOptions, randomSourceOf, traceLoggers, variedOptions } from './service-parts.js';

/** Receives a node's events, for the trace and the invariants. */
export interface NodeWatcher {
  diskWritten(node: SimulatedNode, write: DiskWrite): void;
  checkpointWritten(node: SimulatedNode, write: CheckpointWrite): void;
  applied(node: SimulatedNode, entry: AppliedEntry, state: StateReader): void;
  /** The state machine was restored from a checkpoint or snapshot. */
  restored(node: SimulatedNode, position: LogPosition, state: Pick<StateReader, 'stateHash'>): void;
  roleChanged(node: SimulatedNode, role: Role, term: Term): void;
  turnEnded(node: SimulatedNode): void;
  /** The node is about to empty its store to rejoin. */
  storeReset(node: SimulatedNode): void;
  failed(node: SimulatedNode, error: Error): void;
  /** A client got a response from the state at `index`. */
  acknowledged(client: string, index: LogIndex): void;
  /** An evicted value was not found on the node's disk. */
  valueMissing(node: SimulatedNode, record: VersionId, state: StateReader): void;
  note(node: SimulatedNode, what: string, detail?: string): void;
}

/** A client connection, as its node sees it. */
export interface ConnectedClient {
  announce(announcement: NodeAnnouncement): void;
  /** @param peersLearn whether the client notices at once */
  nodeGone(peersLearn: boolean): void;
}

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

/** One process of a node: the production node service on simulated ports. */
export type Incarnation = {
  readonly incarnationId: number;
  readonly process: SimulatedProcess;
  readonly service: NodeService;
  readonly replica: Replica<ApplyResult>;
  readonly reader: StateReader;
  readonly access: DiskAccess;
  readonly clients: Set<ConnectedClient>;
  /** The term of the latest role change. */
  term: Term | 0;
  isLeader: boolean;
  /** A weighted count of events since the node's status was last checked; see `World.turnEnded`. */
  touchCount: number;
  /** Makes the node report a wrong state hash. */
  hasDiverged: boolean;
  /** It got a signal, and may still be handing its leadership over. */
  isStopping: boolean;
};

/** A machine with its disk; processes come and go on it. */
export class SimulatedNode {
  readonly disk: SimulatedDisk;
  incarnation: Incarnation | null = null;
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
    if (this.isUp) return;
    const incarnation = this.newIncarnation();
    this.incarnation = incarnation;
    this.world.watcher.note(this, 'start');
    incarnation.service.start().catch((error: unknown) => {
      if (!incarnation.process.isAlive || this.incarnation !== incarnation) return;
      // A store that cannot be read at the start ends the process; its supervisor starts it again.
      this.world.watcher.note(this, 'startFailed', String(error));
      this.crash({ peersLearn: true });
    });
  }

  /** Restarts a process that exited in order to rejoin, as a supervisor would. Works after the fault phase too. */
  private startSoon(): void {
    const { queue, random } = this.world;
    queue.schedule(queue.nowMs + random.between(SOON_MS.min, SOON_MS.max), () => this.start());
  }

  /** Nothing that is not on the disk survives. */
  crash({ peersLearn }: { readonly peersLearn: boolean }): void {
    const incarnation = this.incarnation;
    if (incarnation === null || !incarnation.process.isAlive) return;
    this.world.watcher.note(this, 'crash');
    incarnation.process.crash();
    incarnation.access.crashed();
    this.incarnation = null;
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
      if (this.incarnation !== incarnation) return;
      this.crash({ peersLearn: true });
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
  responded(client: string): void {
    const index = this.incarnation?.reader.lastApplied ?? 0;
    if (index > 0) this.world.watcher.acknowledged(client, logIndex(index));
  }

  private newIncarnation(): Incarnation {
    const { queue, network, settings, watcher } = this.world;
    const incarnationId = this.world.nextIncarnationId();
    const schedule = (run: () => void): unknown => queue.schedule(queue.nowMs, run);
    const process = new SimulatedProcess(
      (run) => void schedule(run),
      () => this.crash({ peersLearn: true }),
    );
    const clock = new NodeClock(queue, process, this.time, {
      workPerStep: settings.workPerStep,
      random: new Random(incarnationId, 'work'),
      onTurnEnded: () => {
        if (process.isAlive) watcher.turnEnded(this);
      },
    });
    const access = this.newAccess(process);
    const stores = simulatedStores(access);
    const service = createNodeService({
      options: nodeOptions(this, settings),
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
      createReplica: (options) => this.newReplica(options, process, () => reader),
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
    this.observe(incarnation);
    return incarnation;
  }

  private newReplica(
    options: ReplicaOptions<ApplyResult>,
    process: SimulatedProcess,
    reader: () => StateReader,
  ): Replica<ApplyResult> {
    const { settings, watcher } = this.world;
    if (options.checkpoints === null) throw new TypeError('the node service must configure checkpoints');
    const stateMachine = new ObservedStateMachine(
      options.checkpoints.stateMachine,
      (entry) => {
        if (process.portCalled()) watcher.applied(this, entry, reader());
      },
      (position) => {
        if (process.portCalled()) watcher.restored(this, position, reader());
      },
    );
    return createReplica({
      ...variedOptions(options, settings, stateMachine),
      stateHash: () => (this.incarnation?.hasDiverged === true ? `${this.id} has diverged` : reader().stateHash),
    });
  }

  private newAccess(process: SimulatedProcess): DiskAccess {
    const { queue, random, watcher, committedChainAt } = this.world;
    return new DiskAccess(this.disk, process, {
      queue,
      random,
      committedChainAt,
      onStoreReset: () => watcher.storeReset(this),
      onWritten: (write) => watcher.diskWritten(this, write),
      onCheckpoint: (write) => watcher.checkpointWritten(this, write),
    });
  }

  private observe(incarnation: Incarnation): void {
    const { watcher } = this.world;
    const { process } = incarnation;
    const { events } = incarnation.service;
    events.onRoleChanged(({ role, term }) => {
      if (!process.isAlive) return;
      Object.assign(incarnation, { term, isLeader: role === 'leader' });
      watcher.roleChanged(this, role, term);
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
      this.crash({ peersLearn: true });
    });
    events.onFailed((error) => {
      if (process.isAlive) this.failed(error);
    });
  }

  private failed(error: Error): void {
    const { watcher } = this.world;
    if (error instanceof HistoryLostError) {
      watcher.note(this, 'historyLost', error.message);
      this.crash({ peersLearn: true });
      this.startSoon();
      return;
    }
    const isDamaged = this.disk.image.damage !== null && error instanceof LogStoreError;
    if (!isDamaged || error.code !== 'corrupt') return watcher.failed(this, error);
    watcher.note(this, 'corrupt', error.message);
    this.crash({ peersLearn: true });
  }

  /** The applied index of the current process; 0 if the node is down. */
  get appliedIndex(): LogIndex | 0 {
    return this.incarnation?.replica.status().appliedIndex ?? 0;
  }
}
