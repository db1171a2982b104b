import {
  invariant,
  logIndex,
  term,
  type LogIndex,
  type Membership,
  type MembershipChange,
  type NodeId,
  type RaftStatus,
} from '@latchkey/raft';
import type { AppliedWaiter } from '../apply/applied-waiters.js';
import type { CheckpointUrgency } from '../snapshots/checkpoint-requests.js';
import { confirmLeadership } from './driver-identity.js';
import { MAX_APPLIED_WAITERS, STOP_STORE_WAIT_MS } from '../limits.js';
import { noLeader, outcomeUnknown, overloaded, shuttingDown } from '../proposals/pending-proposals.js';
import { hasEnded } from '../phases.js';
import type { ProposeOptions, Replica, ReplicaOptions, ReplicaStatus } from '../replica-api.js';
import type { CreateCore } from '../raft-core.js';
import { admitCaller, screensOut } from './callers.js';
import { ReplicaDriver } from './replica-driver.js';
import type { ReplicaError } from '../replica-error.js';
import { notLeader } from '../requests/transfer-requests.js';

/** Implements the `Replica` API, including start and stop, on top of `ReplicaDriver`. */
export class DrivenReplica<Outcome> implements Replica<Outcome> {
  readonly driver: ReplicaDriver<Outcome>;
  private starting: Promise<void> | null = null;
  private stopping: Promise<void> | null = null;
  private isTransportStarted = false;

  constructor(
    private readonly options: ReplicaOptions<Outcome>,
    createCore: CreateCore,
  ) {
    this.driver = new ReplicaDriver(options, createCore);
  }

  start(): Promise<void> {
    this.starting ??= this.startOnce();
    return this.starting;
  }

  stop(): Promise<void> {
    this.stopping ??= this.stopOnce();
    return this.stopping;
  }

  propose(command: Uint8Array, options: ProposeOptions = {}): Promise<Outcome> {
    const refusal = this.refusalWhenNotRunning();
    if (refusal !== null) return Promise.reject(refusal);
    this.driver.schedule();
    return this.driver.parts.own.propose(command, this.options.clock.nowMs(), options);
  }

  atNextTurn(action: () => void): void {
    this.driver.turns.atNext(action);
  }

  readBarrier(options?: { readonly canWait?: boolean }): Promise<LogIndex> {
    const refusal = this.refusalWhenNotRunning();
    if (refusal !== null) return Promise.reject(refusal);
    if (options?.canWait !== true) this.driver.schedule();
    const deadlineMs = this.options.clock.nowMs() + this.options.readTimeoutMs;
    return new Promise((resolve, reject) => {
      const resolveOnceApplied = (readIndex: LogIndex): void =>
        this.whenApplied({
          index: readIndex,
          deadlineMs,
          resolve,
          reject,
          onTimeout: noLeader,
        });
      this.driver.parts.reads.join({
        deadlineMs,
        leaderTerm: null,
        resolve: resolveOnceApplied,
        reject,
      });
    });
  }

  confirmLeadership(): Promise<void> {
    const refusal = this.refusalWhenNotRunning();
    if (refusal !== null) return Promise.reject(refusal);
    return confirmLeadership(this.driver, this.options.clock.nowMs() + this.options.readTimeoutMs);
  }

  askLeader(body: Uint8Array): Promise<Uint8Array> {
    const refusal = this.refusalWhenNotRunning();
    if (refusal !== null) return Promise.reject(refusal);
    this.driver.schedule();
    return this.driver.parts.leaderRequests.ask(body, this.options.clock.nowMs());
  }

  waitForApplied(index: LogIndex, timeoutMs: number): Promise<void> {
    const { phase } = this.driver;
    if (index <= this.driver.parts.applier.appliedIndex) return Promise.resolve();
    if (hasEnded(phase)) return Promise.reject(shuttingDown());
    this.driver.schedule();
    const deadlineMs = this.options.clock.nowMs() + timeoutMs;
    const onTimeout = (): ReplicaError => outcomeUnknown(`entry ${index} was not applied here within ${timeoutMs} ms`);
    return new Promise((resolve, reject) => {
      this.whenApplied({
        index,
        deadlineMs,
        resolve: () => resolve(),
        reject,
        onTimeout,
      });
    });
  }

  checkpoint(urgency: CheckpointUrgency = 'now'): Promise<LogIndex> {
    const refusal = this.refusalWhenNotRunning();
    if (refusal !== null) return Promise.reject(refusal);
    const { checkpoints } = this.driver;
    invariant(checkpoints !== null, 'a node without checkpoints was asked for one');
    this.driver.schedule();
    return checkpoints.request(urgency);
  }

  trimLog(): void {
    this.driver.enqueue({ type: 'requested', input: { type: 'trimLog' } });
  }

  backlogBytes(): number {
    return Math.max(this.driver.parts.own.pendingBytes, this.driver.run?.unwrittenBytes ?? 0);
  }

  transferLeadership(to: NodeId | null): Promise<NodeId> {
    const refusal = this.refusalWhenNotLeading();
    if (refusal !== null) return Promise.reject(refusal);
    return this.driver.parts.transfers.request(to, this.driver.view);
  }

  changeMembership(change: MembershipChange): Promise<Membership> {
    const refusal = this.refusalWhenNotLeading();
    if (refusal !== null) return Promise.reject(refusal);
    return this.driver.parts.membership.request(change, this.driver.view, this.options.clock.nowMs());
  }

  storeFoundCorrupt(error: Error): void {
    const { driver } = this;
    if (driver.loss.lose('corrupt', error.message)) return;
    if (driver.identity === null) driver.fail(error);
    else this.options.observer.warning?.('store corruption detected', { code: 'STORE_CORRUPT', error: error.message });
  }

  status(): ReplicaStatus {
    return {
      ...(this.driver.coreStatus() ?? this.statusBeforeStart()),
      appliedIndex: this.driver.parts.applier.appliedIndex,
      checkpointIndex: this.driver.checkpoints?.savedIndex ?? logIndex(0),
      checkpointLagBytes: this.driver.checkpoints?.lagBytes ?? 0,
      connectedPeers: [...this.driver.connected],
      everConnectedPeers: [...this.driver.everConnected],
      phase: this.driver.phase,
      rejoining: this.driver.identity?.reason ?? null,
      isFounding: this.driver.identity?.standing?.kind === 'founding',
      storeTrouble: this.driver.durable.trouble,
      isRestoring: this.driver.checkpoints?.isRestoring ?? false,
    };
  }

  private async startOnce(): Promise<void> {
    const { driver, options } = this;
    invariant(driver.phase === 'starting', `a replica that is ${driver.phase} cannot start`);
    if (driver.identity === null) {
      const durable = await driver.durable.load();
      if (this.stopping !== null) throw shuttingDown();
      driver.begin(durable);
    } else {
      await driver.identity.open();
      if (this.stopping !== null) throw shuttingDown();
    }
    this.isTransportStarted = true;
    await options.transport.start({
      onMessage: (from, message) => {
        if (!screensOut(driver, from, message)) driver.onMessage(from, message);
      },
      onCaller: (caller) => admitCaller(driver, caller),
      onPeerUp: (peer) => driver.onPeerChange(peer, true),
      onPeerDown: (peer) => driver.onPeerChange(peer, false),
      onTransfer: (peer, kind) => {
        if (kind === 'bulk') return driver.parts.snapshots.transferring(peer);
        driver.enqueue({
          type: 'requested',
          input: { type: 'peerTransferring', peer, isOutgoing: kind === 'outgoing' },
        });
      },
    });
    driver.parts.roster.open();
    driver.schedule();
  }

  private async stopOnce(): Promise<void> {
    const { driver, options } = this;
    const started = this.starting?.catch(() => undefined);
    const { phase } = driver;
    let isStoreOpen = true;
    const ended = Promise.all([driver.end('stopped', 'this node is stopping'), started]).then(() =>
      isStoreOpen && !hasEnded(phase) ? driver.loss.recordBeforeStop(phase === 'running') : undefined,
    );
    try {
      if (this.isTransportStarted) await options.transport.close();
    } finally {
      await this.atMost(STOP_STORE_WAIT_MS, ended);
      isStoreOpen = false;
      await options.logStore.close();
    }
  }

  /** A store that hangs must not keep the process from ending. */
  private async atMost(waitMs: number, ended: Promise<unknown>): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = this.options.clock.setTimer(waitMs, resolve);
      void ended.then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  private whenApplied(waiter: AppliedWaiter): void {
    const { appliedWaiters } = this.driver.parts;
    if (waiter.index <= this.driver.parts.applier.appliedIndex) waiter.resolve(this.driver.parts.applier.appliedIndex);
    else if (appliedWaiters.size >= MAX_APPLIED_WAITERS)
      waiter.reject(overloaded(`${MAX_APPLIED_WAITERS} reads waiting for entries to be applied`));
    else appliedWaiters.add(waiter);
  }

  private refusalWhenNotRunning(): ReplicaError | null {
    switch (this.driver.phase) {
      case 'running':
        return null;
      case 'starting':
      case 'admitting':
      case 'rejoining':
      case 'recovering':
        return noLeader();
      case 'removed':
      case 'stopped':
      case 'failed':
        return shuttingDown();
    }
  }

  private refusalWhenNotLeading(): ReplicaError | null {
    const refusal = this.refusalWhenNotRunning();
    return refusal?.code === 'NO_LEADER' ? notLeader() : refusal;
  }

  private statusBeforeStart(): RaftStatus {
    const { nodeId, initialMembership } = this.options.raft;
    const none = logIndex(0);
    return {
      nodeId,
      role: 'follower',
      currentTerm: term(0),
      votedFor: null,
      leaderId: null,
      commitIndex: none,
      lastApplied: none,
      firstLogIndex: logIndex(1),
      lastLogIndex: none,
      snapshotIndex: none,
      transferTarget: null,
      // Prefer the log: a node that joined is a member although its settings do not say so, and must not appear to be
      // waiting to be added.
      membership: this.driver.parts.roster.membership ?? initialMembership,
      isDiskStalled: false,
      writeDelayMs: 0,
      progress: [],
    };
  }
}
