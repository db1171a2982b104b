import type { LogIndex, NodeId } from '@latchkey/raft';
import {
  LogStoreError,
  ReplicaError,
  type CheckpointView,
  type Clock,
  type PeerTransport,
  type Replica,
  type ReplicaOptions,
  type StoreWitness,
} from '@latchkey/replica';
import { CURRENT_BEHAVIOUR, StateMachine, type ApplyResult } from '@latchkey/state-machine';
import type { PartLogger } from '../ports/loggers.js';
import { DEFAULT_QUOTA_BYTES, type NodeOptions } from '../options/node-options.js';
import type { RandomSource } from '../ports/random.js';
import type { Stores } from '../ports/stores.js';
import { AppliedState } from './log/applied-state.js';
import { CatchUp } from './catch-up.js';
import { FollowerCheck } from './follower-check.js';
import { handOver } from './handover.js';
import {
  addressedTo,
  LeaderRequestRouter,
  type HandlerName,
  type LeaderRequestHandler,
} from './log/leader-request-router.js';
import type { NodeEvents } from './node-events.js';
import { StoreScrubber } from './store/store-scrubber.js';
import { PeriodicCheckpoints } from './store/periodic-checkpoints.js';
import {
  checkpointOptions,
  knownPeers,
  placeAmongPeers,
  raftConfig,
  randomIncarnation,
  REPLICA_LIMITS,
  SOLE_VOTER_LIMITS,
} from './replica-options.js';
import { repeatedWrites } from './log/repeated-writes.js';
import { refuseInRescue, type Rescue } from './store/rescue.js';
import { Rest } from './rest.js';
import { VERSION } from '../runtime/version.js';
import { ClusterUpdater } from './upgrade/cluster-updater.js';
import { ClusterVersion } from './upgrade/cluster-version.js';
import { fenceStores } from './upgrade/fence-stores.js';
import { PeerVersions } from './upgrade/peer-versions.js';
import { RestoreJump } from './upgrade/restore-jump.js';
import { ServingBarrier } from './upgrade/serving-barrier.js';
import { VersionFloor } from './upgrade/version-floor.js';
import { HistoryReclaimer } from './history/history-reclaimer.js';
import { StoreFailures } from './store-failures.js';
import { StateMismatches } from './state-mismatches.js';
import { WriteTest } from './store/write-test.js';
import { keyChecksOf } from './encryption/key-agreement.js';
import { AesGcmCipher } from './encryption/aes-gcm-cipher.js';
import { SecretSealer } from './encryption/secret-sealer.js';
import { UnreadableSecrets } from './encryption/unreadable-secrets.js';
import { QuotaAlarm } from './store/quota-alarm.js';
import { isStoreStalled } from '../ports/standbys.js';

export type ReplicaFactory = (options: ReplicaOptions<ApplyResult>) => Replica<ApplyResult>;

export type ClusterNodeParts = {
  readonly settings: NodeOptions;
  readonly clock: Clock;
  readonly events: NodeEvents;
  readonly logger: PartLogger;
  /** The Postgres store also describes the durability checks that the operator turned off. */
  readonly stores: Stores & {
    readonly durabilityWaivers?: readonly string[];
    readonly delays?: () => readonly string[];
    readonly bloat?: () => readonly string[];
  };
  readonly witness?: StoreWitness | undefined;
  readonly transport: PeerTransport;
  readonly random: RandomSource;
  readonly createReplica: ReplicaFactory;
};

/** This member of the cluster: its replica and what it has applied. */
export class ClusterNode {
  readonly state: AppliedState;
  readonly replica: Replica<ApplyResult>;
  /** The replica for clients' requests, which are refused at once while this node is behind, so that they go elsewhere. */
  readonly serving: Pick<Replica<ApplyResult>, 'propose' | 'atNextTurn' | 'readBarrier'> = {
    atNextTurn: (action) => this.replica.atNextTurn(action),
    propose: (command, options) => this.refused() ?? this.explained(this.barrier.propose(command, options)),
    readBarrier: () => this.rescuedRead() ?? this.refused() ?? this.explained(this.barrier.readBarrier()),
  };
  readonly clusterVersion: ClusterVersion;
  readonly floor: VersionFloor;
  readonly peers: PeerVersions;
  readonly storeFailures: StoreFailures;
  readonly writeTest: WriteTest;
  readonly stateMismatches: StateMismatches;
  readonly unreadableSecrets: UnreadableSecrets;
  readonly rest: Rest;
  private readonly followerCheck: FollowerCheck;
  private readonly reclaimer: HistoryReclaimer;
  private readonly barrier: ServingBarrier;
  private readonly updater: ClusterUpdater;
  private readonly catchUp: CatchUp;
  private readonly router = new LeaderRequestRouter();
  private readonly commitAwaiters: (() => boolean)[] = [];
  private readonly periodicCheckpoints: PeriodicCheckpoints;
  /** Null if the store has no verifier. */
  readonly scrubber: StoreScrubber | null;
  /** Set it only after `stop`. */
  rescue: Rescue | null = null;
  private hasHeardFromMost = (): boolean => false;
  private corruptReadAtMs: number | null = null;
  private handingOver: Promise<void> | null = null;
  private stopping = false;

  constructor(private readonly parts: ClusterNodeParts) {
    const { settings, clock, events, logger, random, createReplica } = parts;
    const { maxClusterVersion = CURRENT_BEHAVIOUR, quotaBytes = DEFAULT_QUOTA_BYTES } = settings;
    const fencePeers = (version: number): void => parts.transport.requireClusterVersion?.(version);
    const foundVersion = (version: number): void => {
      fencePeers(version);
      this.floor.found(version);
    };
    const stores = fenceStores(parts.stores, foundVersion);
    const keys = settings.encryptionKeys && { keys: keyChecksOf(settings.encryptionKeys) };
    const build = { version: VERSION, maxClusterVersion, supportedClusterVersion: CURRENT_BEHAVIOUR, ...keys };
    const transport = (this.peers = new PeerVersions(parts.transport, clock, build));
    const machine = new StateMachine({
      maxHotHistoryBytes: settings.historyMemoryBytes,
      workPerStep: settings.applyWorkPerStep,
    });
    this.state = new AppliedState(machine, machine, clock);
    this.replica = createReplica({
      raft: raftConfig(settings, random),
      ...REPLICA_LIMITS,
      ...(settings.peers.size <= 1 && stores.logStore.overlapsConfirmations && SOLE_VOTER_LIMITS),
      logStore: stores.logStore,
      halvesIdleChecks: settings.standbys !== undefined,
      identity: { store: stores.identity, newStoreId: () => random.uuid(), witness: parts.witness },
      transport,
      configuredPeers: [...knownPeers(settings).keys()],
      configuredAddresses: knownPeers(settings),
      stateMachine: this.state,
      stateHash: () => machine.stateHash,
      withoutRepeats: repeatedWrites(machine),
      checkpoints: { store: stores.checkpoints, stateMachine: this.state, ...checkpointOptions(settings) },
      clock,
      observer: events,
      onLeaderRequest: (from, body) => this.router.answer(from, body),
      awaitsCommits: () => this.commitAwaiters.some((awaitsCommits) => awaitsCommits()),
      incarnation: randomIncarnation(random),
    });
    const shared = { replica: this.replica, reader: machine, clock, standbys: settings.standbys };
    const floor = (this.floor = new VersionFloor({ ...shared, peers: transport, logger }, settings.minClusterVersion));
    const clusterVersion = (this.clusterVersion = new ClusterVersion({ ...shared, peers: transport, floor }));
    const upgrade = { ...shared, floor, restoreJump: new RestoreJump({ ...shared, logger }) };
    this.barrier = new ServingBarrier(upgrade);
    this.catchUp = new CatchUp({ ...upgrade, barrier: this.barrier, events, logger });
    this.updater = new ClusterUpdater({ ...upgrade, clusterVersion, quotaBytes, fencePeers, logger });
    this.state.onApply(() => this.barrier.applied());
    this.state.onReplaced(() => foundVersion(machine.clusterVersion));
    transport.onAnnounced(() => this.updater.check());
    events.onLeadershipReady(() => this.updater.start());
    events.onRoleChanged(() => this.updater.stop());
    this.watchQuota(machine);
    this.reclaimer = new HistoryReclaimer({ clock, machine, replica: this.replica });
    this.rest = new Rest({ clock, machine, replica: this.replica }, settings.rest);
    events.onPersisted(({ byteCount }) => this.rest.logGrew(byteCount));
    const place = placeAmongPeers(settings);
    this.periodicCheckpoints = new PeriodicCheckpoints({
      clock,
      replica: this.replica,
      progress: () => ({ checkpointIndex: this.replica.status().checkpointIndex, revision: machine.revision }),
      place,
    });
    this.storeFailures = new StoreFailures(events, clock);
    this.writeTest = new WriteTest({ ...shared, store: stores.identity });
    this.stateMismatches = new StateMismatches(events, clock);
    const sealer = new SecretSealer(new AesGcmCipher(settings.encryptionKeys ?? new Map(), random), settings.nodeId);
    this.unreadableSecrets = new UnreadableSecrets(machine, sealer, clock);
    this.followerCheck = new FollowerCheck({ ...shared, logger, settings });
    const { verifier } = stores;
    const scrub = { clock, replica: this.replica, logger, intervalMs: settings.verifyIntervalMs, place };
    this.scrubber = verifier === null ? null : new StoreScrubber({ ...scrub, verifier });
  }

  /** The leader that this node knows, which may be itself; null if it knows none. */
  get leaderId(): NodeId | null {
    return this.replica.status().leaderId;
  }

  onLeaderChanged(listener: (leaderId: NodeId | null) => void): void {
    this.parts.events.onRoleChanged(({ leaderId }) => listener(leaderId));
  }

  /** Whether this node has been unable to catch up with its current or last leader for a while. */
  get isBehind(): boolean {
    return this.followerCheck.isBehind;
  }

  /** The leader as clients are told: none while this node is behind, because they leave a node without one. */
  get servingLeaderId(): NodeId | null {
    return this.rescue === null ? this.followerCheck.announced(this.leaderId) : this.parts.settings.nodeId;
  }

  onServingLeaderChanged(listener: (leaderId: NodeId | null) => void): void {
    this.onLeaderChanged((leaderId) => listener(this.followerCheck.announced(leaderId)));
    this.followerCheck.onChanged(() => listener(this.servingLeaderId));
  }

  /** Registers the handler for one kind of request that other nodes send to this one while it leads. */
  serveAsLeader(name: HandlerName, handler: LeaderRequestHandler): void {
    this.router.serve(name, handler);
  }

  /** Sends a request to the named handler on the leader, which may be this node. @throws ReplicaError */
  askLeader(name: HandlerName, question: Uint8Array): Promise<Uint8Array> {
    return this.explained(this.replica.askLeader(addressedTo(name, question)));
  }

  /** The rows of the latest checkpoint, which must be closed; null when there is none. @throws LogStoreError */
  async openCheckpoint(): Promise<CheckpointView | null> {
    const noted = async <Result>(read: () => Promise<Result>): Promise<Result> => {
      try {
        return await read();
      } catch (error) {
        // Not `foundCorrupt`, which can stop the node: a failed backup must leave it running.
        if (error instanceof LogStoreError && error.code === 'corrupt') this.noteCorruption(error);
        throw error;
      }
    };
    const view = await noted(() => (this.rescue ?? this.parts.stores.checkpoints).openView());
    if (view === null) return null;
    return { meta: view.meta, nextPage: (maxBytes) => noted(() => view.nextPage(maxBytes)), close: () => view.close() };
  }

  /** What has found the store corrupt since this process started, if anything has. */
  get corruptionFoundBy(): 'scrub' | 'read' | null {
    if ((this.scrubber?.damagedPasses ?? 0) > 0) return 'scrub';
    if (this.rescue !== null) return 'read';
    // A read also fails on a table that is missing for a moment, so a later clean scrub overrules it.
    const atMs = this.corruptReadAtMs;
    return atMs === null || this.scrubber?.hasVerifiedSince(atMs) === true ? null : 'read';
  }

  /** See `CheckpointStore.readRows`. @throws LogStoreError */
  readRows(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | null)[]> {
    return this.parts.stores.checkpoints.readRows(keys);
  }

  get durabilityWaivers(): readonly string[] {
    return this.parts.stores.durabilityWaivers ?? [];
  }

  get storeDelays(): readonly string[] {
    return this.parts.stores.delays?.() ?? [];
  }

  get storeBloat(): readonly string[] {
    return this.parts.stores.bloat?.() ?? [];
  }

  /** Call when a row that was read differs from what was written. */
  foundCorrupt(error: LogStoreError): void {
    this.noteCorruption(error);
    this.replica.storeFoundCorrupt(error);
  }

  private noteCorruption(error: LogStoreError): void {
    this.corruptReadAtMs = this.parts.clock.nowMs();
    this.parts.logger.error('database corruption detected', { error: error.message });
  }

  /**
   * Registers a condition. While any of them holds, this node wants to hear of each commit at once, not with the next
   * heartbeat.
   */
  awaitCommitsWhile(awaitsCommits: () => boolean): void {
    this.commitAwaiters.push(awaitsCommits);
  }

  followSessions(hasHeardFromMost: () => boolean): void {
    this.hasHeardFromMost = hasHeardFromMost;
  }

  /** See `NodeFacts`. */
  get hasOldSessions(): boolean {
    return this.hasHeardFromMost();
  }

  /** Whether this node has applied everything that was acknowledged before it started. */
  get hasCaughtUp(): boolean {
    return this.catchUp.wasEverDone;
  }

  onCaughtUp(listener: () => void): () => void {
    return this.catchUp.onDone(listener);
  }

  /** Whether this node can serve: it knows a leader, and has caught up with the cluster since it last had none. */
  get isReady(): boolean {
    if (!this.catchUp.isDone || this.stopping || this.isBehind) return false;
    if (typeof this.parts.settings.standbys?.cutOffBy === 'string') return false;
    const status = this.replica.status();
    return (
      status.phase === 'running' && status.leaderId !== null && !isStoreStalled(status, this.parts.settings.standbys)
    );
  }

  /** Resolves when this node listens to its peers. @throws LogStoreError, and the transport's errors */
  async start(): Promise<void> {
    await this.replica.start();
    this.periodicCheckpoints.start();
    this.scrubber?.start();
    this.reclaimer.start();
    this.rest.start();
    this.followerCheck.start();
    this.catchUp.start();
  }

  /** Marks the node as not ready. Requests in flight continue. */
  beginStop(): void {
    this.stopping = true;
    this.catchUp.stop();
  }

  /**
   * Hands leadership over before a stop. When this resolves, another node leads, if one can. This node keeps serving
   * meanwhile. Never rejects.
   */
  handOverLeadership(): Promise<void> {
    this.handingOver ??= this.handOverOnce();
    return this.handingOver;
  }

  async stop(): Promise<void> {
    this.beginStop();
    this.periodicCheckpoints.stop();
    this.scrubber?.stop();
    this.reclaimer.stop();
    this.rest.stop();
    this.followerCheck.stop();
    await this.handOverLeadership();
    await this.replica.stop();
    this.updater.stop();
  }

  private watchQuota(machine: StateMachine): void {
    const { clock, logger } = this.parts;
    const alarm = new QuotaAlarm(machine, logger, () => clock.nowMs());
    this.state.onApply(() => alarm.check());
    this.state.onReplaced(() => alarm.check());
  }

  private rescuedRead(): Promise<LogIndex> | undefined {
    return this.rescue?.confirm().then((isOwn) => (isOwn ? this.replica.status().appliedIndex : refuseInRescue()));
  }

  private refused(): Promise<never> | null {
    if (this.rescue !== null) return refuseInRescue();
    const refusal = this.followerCheck.refusal();
    return refusal === null ? null : Promise.reject(refusal);
  }

  /** A node whose store fails, or whose cluster is too old, has no leader. Its clients are told the cause instead. */
  private explained<Result>(request: Promise<Result>): Promise<Result> {
    if (this.catchUp.isDone) return request;
    return request.catch((error: unknown) => {
      if (!(error instanceof ReplicaError && error.code === 'NO_LEADER')) throw error;
      const trouble = this.replica.status().storeTrouble ?? this.storeFailures.recentWriteFailure();
      const cause = trouble === null ? this.floor.problem() : `this node cannot use its store: ${trouble}`;
      throw cause === null ? error : new ReplicaError('NOT_LEADER', 'safe', `${cause}; request not executed`);
    });
  }

  private async handOverOnce(): Promise<void> {
    const { settings, clock, events, logger } = this.parts;
    const result = await handOver({
      replica: this.replica,
      electionTimeoutMs: settings.electionTimeoutMs,
      onPeerChanged: events.onPeerChanged,
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
    });
    if (result === null) return;
    if ('leaderId' in result) logger.info('leadership transferred before shutdown', { to: result.leaderId });
    else logger.info('stopping without a leadership transfer', { reason: result.notHandedOver });
  }
}
