import { logIndex, persistId, type Effect, type LogIndex, type PersistId } from '@latchkey/raft';
import { MAX_PERSIST_BATCH_BYTES, MAX_WAITING_SENDS } from '../limits.js';
import { ClaimChecks } from './claim-checks.js';
import { Outbox } from './outbox.js';
import type { PeerSender } from '../peer-sender.js';
import { PersistPipeline, type DurableBatch } from './persist-pipeline.js';
import type { Clock } from '../ports/clock.js';
import type { LogStore } from '../ports/log-store.js';
import type { RaftCore } from '../raft-core.js';

export type InstallEffect = Extract<Effect, { readonly type: 'installSnapshot' }>;
export type ConfirmClaimEffect = Extract<Effect, { readonly type: 'confirmClaim' }>;

export type RaftRunOptions = {
  readonly core: RaftCore;
  readonly logStore: LogStore;
  readonly halvesIdleChecks: boolean;
  readonly clock: Clock;
  readonly transport: PeerSender;
  readonly onDurable: (run: RaftRun, batch: DurableBatch) => void;
  readonly onInstalled: (run: RaftRun, effect: InstallEffect) => void;
  readonly onClaimConfirmed: (run: RaftRun, effect: ConfirmClaimEffect) => void;
  readonly onPersistFailed: (run: RaftRun, error: unknown) => void;
};

/**
 * One run of the Raft core, from loading the durable state until the store fails or the node stops. To Raft, a new run
 * is a crash and restart, so a run owns everything that must be lost with it: unsent messages and unwritten batches.
 * Asynchronous results carry their run, and the driver ignores those of an earlier one.
 */
export class RaftRun {
  readonly core: RaftCore;
  private readonly persists: PersistPipeline;
  private readonly outbox: Outbox;
  private readonly claim: ClaimChecks;
  private handedOutPersistId = persistId(0);
  private durablePersistId = persistId(0);
  private pendingTruncation: { readonly persistId: PersistId; readonly lastKept: LogIndex } | null = null;

  constructor(private readonly options: RaftRunOptions) {
    this.core = options.core;
    this.outbox = new Outbox(options.transport, MAX_WAITING_SENDS);
    this.persists = new PersistPipeline({
      logStore: options.logStore,
      clock: options.clock,
      maxBatchBytes: MAX_PERSIST_BATCH_BYTES,
      onDurable: (batch) => options.onDurable(this, batch),
      onFailed: (error) => options.onPersistFailed(this, error),
    });
    this.claim = new ClaimChecks({
      logStore: options.logStore,
      clock: options.clock,
      persists: this.persists,
      halvesIdleChecks: options.halvesIdleChecks,
      status: () => this.core.status(),
      // This input has no effects and only postpones deadlines, so it needs no turn.
      onIdleCheck: (durationMs) => void this.core.step({ type: 'storeChecked', durationMs }, options.clock.nowMs()),
      onFailed: (error) => options.onPersistFailed(this, error),
    });
  }

  /**
   * The last write that the core has requested. It and the earlier writes cover every entry handed out to be applied.
   */
  get lastPersistId(): PersistId {
    return this.handedOutPersistId;
  }

  get unwrittenBytes(): number {
    return this.persists.waitingBytes;
  }

  isDurable(id: PersistId): boolean {
    return id <= this.durablePersistId;
  }

  /** The last entry that survives all pending truncations; null if no pending write truncates the log. */
  get lastKeptIndex(): LogIndex | null {
    return this.pendingTruncation?.lastKept ?? null;
  }

  persist(effect: Extract<Effect, { readonly type: 'persist' }>): void {
    this.handedOutPersistId = effect.persistId;
    if (effect.truncateFrom !== null) this.noteTruncation(effect.persistId, logIndex(effect.truncateFrom - 1));
    this.persists.add(effect);
  }

  /** `install` starts after all earlier writes, and later writes wait for it. */
  installSnapshot(effect: InstallEffect, install: () => Promise<void>): void {
    this.handedOutPersistId = effect.persistId;
    if (!effect.keepsTail) this.noteTruncation(effect.persistId, effect.snapshot.index);
    this.persists.addBarrier({ run: install, onDurable: () => this.options.onInstalled(this, effect) });
  }

  send(effect: Extract<Effect, { readonly type: 'send' }>): void {
    this.outbox.send(effect);
  }

  get mayOverlapReads(): boolean {
    return this.claim.mayOverlap;
  }

  confirmClaim(effect: ConfirmClaimEffect): void {
    this.claim.confirm(() => this.options.onClaimConfirmed(this, effect));
  }

  startNextPersist(): void {
    this.persists.startNext();
  }

  /** This write and all earlier ones are durable, so the messages that waited for them are sent. */
  release(id: PersistId): void {
    this.durablePersistId = id;
    this.claim.written();
    if (this.pendingTruncation !== null && this.isDurable(this.pendingTruncation.persistId))
      this.pendingTruncation = null;
    this.outbox.release(id);
  }

  private noteTruncation(id: PersistId, lastKept: LogIndex): void {
    const before = this.pendingTruncation?.lastKept ?? lastKept;
    this.pendingTruncation = { persistId: id, lastKept: before < lastKept ? before : lastKept };
  }

  /** Ends the run. Resolves when the store calls in flight have ended. */
  async close(): Promise<void> {
    this.outbox.close();
    await Promise.all([this.claim.close(), this.persists.close()]);
  }
}
