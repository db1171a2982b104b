import { logIndex, type Input, type NodeId, type RaftStatus, type SnapshotMeta } from '@latchkey/raft';
import { ApplyJob } from '../apply/apply-job.js';
import { CommitNotices } from './commit-notices.js';
import {
  createDriverParts,
  expireCallers,
  failCallers,
  nextCallerDeadlineMs,
  peerChanged,
  routeToLeader,
  takeOtherMessage,
  type DriverParts,
} from './driver-parts.js';
import type { SnapshotOffer } from '../driver-calls.js';
import { runEffect, type EffectScope } from './effect-runner.js';
import { DurableLoader } from './durable-loader.js';
import { createNodeIdentity } from './driver-identity.js';
import { HistoryLoss } from './history-loss.js';
import { InputQueue, type QueuedInput } from './input-queue.js';
import { Leadership } from './leadership.js';
import { reachableLeader, type LeaderView } from '../leader-view.js';
import { MAX_INPUTS_PER_TURN } from '../limits.js';
import type { NodeIdentity } from '../identity/node-identity.js';
import { noLeader, shuttingDown } from '../proposals/pending-proposals.js';
import { hasEnded, mayExchange } from '../phases.js';
import type { DurableState } from '../ports/log-store.js';
import type { PeerMessage } from '../ports/peer-transport.js';
import type { CoreStart, CreateCore } from '../raft-core.js';
import { RaftRun } from '../persistence/raft-run.js';
import type { ReplicaOptions, ReplicaStatus } from '../replica-api.js';
import { RunReports } from './run-reports.js';
import { createStateCheckpoints, type StateCheckpoints } from './state-checkpoints.js';
import { isRecoverable } from '../persistence/store-reload.js';
import { Turns } from './turns.js';
import { WakeUp } from './wake-up.js';

/**
 * Drives the Raft core: passes it one input at a time, runs its effects in order, and awaits nothing but its ports. All
 * work happens in turns, each scheduled with `Clock.defer`. A turn handles everything that arrived since the last one,
 * which batches proposals, forwards, writes and reads without any added delay.
 */
export class ReplicaDriver<Outcome> {
  readonly parts: DriverParts<Outcome>;
  /** Null if checkpoints are disabled, in which case the log is never compacted. */
  readonly checkpoints: StateCheckpoints<Outcome> | null;
  readonly durable: DurableLoader<Outcome>;
  /** Null if store identity checks are disabled. */
  readonly identity: NodeIdentity | null;
  readonly loss: HistoryLoss<Outcome>;
  phase: ReplicaStatus['phase'] = 'starting';
  run: RaftRun | null = null;
  private readonly leadership: Leadership<Outcome>;
  private readonly commitNotices: CommitNotices<Outcome>;
  private readonly inputs: InputQueue;
  private readonly reports: RunReports;
  /** The connected peers. Updated only when the input is handled, in order with the messages. */
  readonly connected = new Set<NodeId>();
  readonly everConnected = new Set<NodeId>();
  readonly turns: Turns;
  private readonly wakeUp: WakeUp;
  private readonly applyJob: ApplyJob<Outcome>;
  private scope: EffectScope<Outcome> | null = null;
  private runCount = 0;
  private coreStart: CoreStart;
  private lastStatus: RaftStatus | null = null;
  private isRemoved = false;

  constructor(
    private readonly options: ReplicaOptions<Outcome>,
    private readonly createCore: CreateCore,
  ) {
    this.turns = new Turns(
      options.clock,
      (action) => this.guard(action),
      () => this.turn(),
    );
    this.loss = new HistoryLoss(this, options);
    this.parts = createDriverParts(options, {
      send: (to, message) => this.sendUnlessSilent(to, message),
      give: (input) => this.enqueue({ type: 'requested', input }),
      offerSnapshot: (offer) => this.offerSnapshot(offer),
      schedule: () => this.schedule(),
      runningStatus: () => this.run?.core.status() ?? null,
      loseHistory: (reason, why) => void this.loss.lose(reason, why),
      fail: (error) => this.fail(error),
    });
    this.leadership = new Leadership(this.parts, options.observer);
    this.checkpoints = createStateCheckpoints(options, this.parts, {
      onSaved: (index) => this.enqueue({ type: 'checkpointed', run: this.run, index }),
      onRestored: (meta) => this.enqueue({ type: 'restored', meta, isReplacement: this.runCount > 0 }),
      onStoreFailed: (error) => this.guard(() => this.storeFailed(this.run, error)),
      onFailed: (error) => this.loss.storeCallFailed(error),
    });
    this.durable = new DurableLoader({
      ...options,
      checkpoints: this.checkpoints,
      onLoadedAgain: (durable) => this.guard(() => this.begin(durable)),
      onFailed: (error) => this.loss.storeCallFailed(error),
    });
    this.coreStart = { initialMembership: options.raft.initialMembership, joinedIndex: logIndex(0) };
    this.identity = createNodeIdentity(options, this, {
      send: (to, message) => this.guard(() => options.transport.send(to, message)),
      step: (input) => {
        this.step(input);
        // This may run outside a turn, and only a turn flushes the messages.
        this.schedule();
      },
      guard: (action) => this.guard(action),
      leave: () => this.leave(),
    });
    this.commitNotices = new CommitNotices(this.parts, options);
    this.inputs = new InputQueue(options);
    this.reports = new RunReports({
      currentRun: () => this.run,
      watermark: this.durable.watermark,
      checkpoints: this.checkpoints,
      observer: options.observer,
      step: (input) => this.step(input),
    });
    this.wakeUp = new WakeUp(options.clock, () => this.schedule());
    this.applyJob = new ApplyJob(this, options, () => this.applied());
  }

  /** Starts a new run of the core, as a follower. @throws InvariantViolation if the durable state is inconsistent */
  begin(durable: DurableState, coreStart = this.coreStart): void {
    this.coreStart = coreStart;
    this.parts.applier.beginWith(coreStart.initialMembership);
    this.durable.watermark.loaded(durable);
    this.options.identity?.witness?.erase();
    this.parts.applier.restart(durable.checkpoint ?? durable.base);
    this.parts.repeats.restart(durable.entries);
    this.runCount += 1;
    this.commitNotices.begin();
    const core = this.createCore(durable, this.options.clock.nowMs(), { runNumber: this.runCount, ...coreStart });
    const run = new RaftRun({
      core,
      logStore: this.options.logStore,
      halvesIdleChecks: this.options.halvesIdleChecks === true,
      clock: this.options.clock,
      transport: { send: (to, message) => this.sendUnlessSilent(to, this.identity?.withStoreTag(message) ?? message) },
      onDurable: (from, batch) => this.enqueue({ type: 'durable', run: from, batch }),
      onInstalled: (from, effect) => this.enqueue({ type: 'snapshotInstalled', run: from, effect }),
      onClaimConfirmed: (from, effect) => this.enqueue({ type: 'claimConfirmed', run: from, effect }),
      onPersistFailed: (from, error) => this.guard(() => this.storeFailed(from, error)),
    });
    this.run = run;
    this.scope = {
      parts: this.parts,
      leadership: this.leadership,
      checkpoints: this.checkpoints,
      run,
      observer: this.options.observer,
      nowMs: () => this.options.clock.nowMs(),
      schedule: () => this.schedule(),
      identity: this.identity,
      onRemoved: () => (this.isRemoved = true),
    };
    this.parts.roster.logChanged();
    const { role, currentTerm, leaderId } = core.status();
    this.leadership.begin({ role, term: currentTerm, leaderId });
    this.phase = 'running';
    this.checkpoints?.begin(durable, run);
    for (const peer of this.connected) this.step({ type: 'peerUp', peer });
    this.schedule();
  }

  /** Fails all pending requests and stops permanently. Resolves when the store calls in flight have ended. */
  async end(phase: 'stopped' | 'failed' | 'removed', reason: string): Promise<void> {
    if (this.phase !== 'failed') this.phase = phase;
    this.wakeUp.cancel();
    this.loss.close();
    if (this.run !== null) this.durable.lastKept = this.run.lastKeptIndex;
    this.inputs.clear();
    const storeIsIdle = Promise.all([
      this.run?.close(),
      this.durable.cancel(),
      this.identity?.close(),
      this.checkpoints?.close(),
      this.parts.snapshots.reset(),
    ]);
    failCallers(this.parts, shuttingDown(), reason);
    this.parts.appliedWaiters.failAll(shuttingDown());
    await storeIsIdle;
  }

  /** Stops the node permanently, after a bug or an unrecoverable store error. */
  fail(cause: unknown): void {
    this.loss.fail(cause);
  }

  schedule(): void {
    this.turns.schedule();
  }

  onMessage(from: NodeId, message: PeerMessage): void {
    if (message.type === 'identity') this.guard(() => this.identity?.receive(from, message.message));
    else if (mayExchange(this.phase, message)) this.enqueue({ type: 'peerMessage', from, message });
  }

  onPeerChange(peer: NodeId, isUp: boolean): void {
    this.enqueue({ type: isUp ? 'peerUp' : 'peerDown', peer });
  }

  /** Queues a completely received snapshot; see `DriverCalls`. */
  offerSnapshot(offer: SnapshotOffer): void {
    if (this.checkpoints === null) offer.onEnded('lost');
    else this.checkpoints.offer(offer);
    this.schedule();
  }

  coreStatus(): RaftStatus | null {
    return this.run?.core.status() ?? this.lastStatus;
  }

  enqueue(input: QueuedInput): void {
    if (hasEnded(this.phase)) return;
    this.inputs.push(input);
    this.schedule();
  }

  private turn(): void {
    if (this.phase === 'starting' || hasEnded(this.phase)) return;
    this.takeInputs();
    this.drive();
    if (hasEnded(this.phase)) return;
    const nowMs = this.options.clock.nowMs();
    this.identity?.advance(nowMs);
    if (this.isRemoved) return this.leave();
    expireCallers(this.parts, nowMs);
    const raftDeadlineMs = this.run?.core.nextDeadlineMs() ?? Infinity;
    this.wakeUp.armFor(
      Math.min(raftDeadlineMs, nextCallerDeadlineMs(this.parts), this.identity?.nextDeadlineMs() ?? Infinity),
    );
  }

  private takeInputs(): void {
    for (let count = 0; count < MAX_INPUTS_PER_TURN; count += 1) {
      const input = this.inputs.shift();
      if (input === undefined) return;
      this.takeInput(input);
    }
    if (this.inputs.size > 0) this.schedule();
  }

  private takeInput(input: QueuedInput): void {
    switch (input.type) {
      case 'peerMessage':
        return this.takeMessage(input.from, input.message);
      case 'peerUp':
      case 'peerDown':
        return this.takePeerChange(input.type, input.peer);
      case 'requested':
        return this.step(input.input);
      case 'restored':
        return this.takeRestored(input.meta, input.isReplacement);
      default:
        return this.reports.take(input);
    }
  }

  private takeMessage(from: NodeId, message: PeerMessage): void {
    if (message.type !== 'raft')
      return takeOtherMessage(this.parts, this.run === null ? null : this.view, from, message);
    if (this.identity?.heard(from, message) === false) return;
    // Before each append, tell the core whether commit notices are wanted: its response passes that to the leader.
    const wanted = message.message.type === 'appendRequest' ? this.commitNotices.takeChange() : null;
    if (wanted !== null) this.step({ type: 'commitNoticesWanted', wanted });
    this.step({ type: 'message', from, message: message.message });
  }

  private takePeerChange(type: 'peerUp' | 'peerDown', peer: NodeId): void {
    if (type === 'peerUp') this.everConnected.add(peer);
    if (type === 'peerUp') this.connected.add(peer);
    else this.connected.delete(peer);
    peerChanged(this.parts, peer, type === 'peerUp');
    this.options.observer.peerChanged?.({ peer, connected: type === 'peerUp' });
    // Send the store claim first: until the peer has it, it may ignore this node's Raft messages.
    if (type === 'peerUp') this.identity?.peerUp(peer);
    this.step({ type, peer });
  }

  private takeRestored(meta: SnapshotMeta, isReplacement: boolean): void {
    this.tellApplied();
    if (isReplacement) this.options.observer.snapshotInstalled?.(meta);
    this.reportApplied();
  }

  /** The rest of a turn, after its inputs: timers, reads, proposals, then the disk, then the state machine. */
  private drive(): void {
    const run = this.run;
    if (run === null) return;
    const nowMs = this.options.clock.nowMs();
    // Tick after the messages: one that queued up while the process was busy may show that the leader is alive.
    if (run.core.nextDeadlineMs() <= nowMs) this.step({ type: 'tick' });
    const readId = this.parts.reads.begin(nowMs, run.mayOverlapReads);
    if (readId !== null) this.step({ type: 'read', readId, mayOverlap: run.mayOverlapReads });
    this.checkpoints?.tellCore(({ from, term, staging }) =>
      this.step({ type: 'snapshotReceived', from, term, snapshot: staging.snapshot }),
    );
    const leader = this.view === null ? null : reachableLeader(this.view, this.connected);
    const proposals = routeToLeader(this.parts, leader, run, this.options.clock);
    if (proposals.length > 0) this.step({ type: 'propose', proposals });
    // The core has now reported which forwarded proposals it refuses.
    this.parts.forwarded.sendRefusals();
    if (this.parts.roster.needsUpdate) this.parts.roster.update(run.core.status().membership, nowMs);
    // Start the slowest work first: the peers and their disks, then the local disk, then the state machine.
    this.options.transport.flush();
    run.startNextPersist();
    this.applyJob.start();
    if (hasEnded(this.phase)) return;
    this.checkpoints?.takeRequested();
    this.checkpoints?.restoreNext();
    run.startNextPersist();
  }

  private applied(): void {
    this.tellApplied();
    this.reportApplied();
    this.checkpoints?.applied();
    this.checkpoints?.takeRequested();
    // Applying may have shown that proposals were lost and must be resent, or that a deferred one is now awaited.
    if (this.parts.own.mustSendNow) this.schedule();
  }

  private tellApplied(): void {
    const { applier, appliedWaiters } = this.parts;
    appliedWaiters.applied(applier.appliedIndex);
    this.step({ type: 'applied', index: applier.takenIndex });
    this.leadership.applied();
  }

  private reportApplied(): void {
    this.options.observer.applied?.(this.parts.applier.appliedIndex);
  }

  private step(input: Input): void {
    const { run, scope } = this;
    if (run === null || scope === null) return;
    for (const effect of run.core.step(input, this.options.clock.nowMs())) runEffect(scope, effect);
  }

  /** After a failed write, the node sends nothing until a reload has shown what is durable (FAILURE-MODES 26, 27). */
  private storeFailed(run: RaftRun | null, error: unknown): void {
    if (run === null || run !== this.run) return;
    if (!isRecoverable(error)) return this.loss.storeCallFailed(error);
    this.options.observer.warning?.('the store failed; loading it again', { code: error.code, error: error.message });
    this.options.observer.storeFailed?.({ operation: 'log', summary: error.summary });
    this.durable.loadAgain(this.endRun('recovering', 'the store failed'), error);
  }

  /** Discards the core, as a crash would, and stops sending. Resolves when the store calls in flight have ended. */
  endRun(phase: 'recovering' | 'rejoining', reason: string): Promise<unknown> {
    const { run } = this;
    this.phase = phase;
    if (run === null) return this.durable.cancel();
    this.lastStatus = { ...run.core.status(), role: 'follower', leaderId: null, progress: [] };
    this.run = null;
    this.durable.lastKept = run.lastKeptIndex;
    this.loss.noteConfirmed();
    failCallers(this.parts, noLeader(), reason);
    this.leadership.changed({ role: 'follower', term: this.lastStatus.currentTerm, leaderId: null });
    return Promise.all([run.close(), this.checkpoints?.endRun(), this.identity?.idle(), this.parts.snapshots.reset()]);
  }

  private sendUnlessSilent(to: NodeId, message: PeerMessage): void {
    if (mayExchange(this.phase, message)) this.guard(() => this.options.transport.send(to, message));
  }

  /** An unexpected error stops the node, because a half-working node is worse than a stopped one (FAILURE-MODES 53). */
  guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Stops a removed node, and closes its transport so that it does not appear alive (FAILURE-MODES 15, 53). */
  private leave(): void {
    void this.end('removed', 'this node was removed from the cluster').catch((error: unknown) => this.fail(error));
    this.options.transport.close().catch((error: unknown) => this.fail(error));
    this.options.observer.removed?.();
  }

  /** Whether this process has ever started a Raft core. Until then `durable.watermark` says nothing about the store. */
  get hasBegun(): boolean {
    return this.runCount > 0;
  }

  /** This node's role, term and known leader; null until the core has first started. */
  get view(): LeaderView | null {
    return this.leadership.view;
  }
}
