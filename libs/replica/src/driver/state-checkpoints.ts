import { invariant, InvariantViolation, type LogIndex, type LogPosition, type SnapshotMeta } from '@latchkey/raft';
import type { Applier } from '../apply/applier.js';
import type { CheckpointUrgency } from '../snapshots/checkpoint-requests.js';
import { Checkpointer } from '../snapshots/checkpointer.js';
import type { SnapshotOffer } from '../driver-calls.js';
import type { DriverParts } from './driver-parts.js';
import type { OwnProposals } from '../proposals/own-proposals.js';
import { shuttingDown } from '../proposals/pending-proposals.js';
import type { Clock } from '../ports/clock.js';
import type { DurableState } from '../ports/log-store.js';
import type { ReplicaObserver } from '../ports/observer.js';
import type { InstallEffect, RaftRun } from '../persistence/raft-run.js';
import type { CheckpointOptions, ReplicaOptions } from '../replica-api.js';
import { StateRestorer } from '../snapshots/state-restorer.js';

/** Events for the driver. */
export type StateCheckpointEvents = {
  readonly onSaved: (index: LogIndex) => void;
  /** The state machine was restored to `meta`. */
  readonly onRestored: (meta: SnapshotMeta) => void;
  /**
   * The store must be reloaded: the state machine could not be restored from an installed snapshot, or the log keeps
   * growing because no checkpoint can be saved.
   */
  readonly onStoreFailed: (error: unknown) => void;
  /** The store must not be used any more. */
  readonly onFailed: (error: unknown) => void;
};

export type StateCheckpointsOptions<Outcome> = StateCheckpointEvents & {
  readonly checkpoints: CheckpointOptions<Outcome>;
  readonly clock: Clock;
  readonly observer: ReplicaObserver;
  readonly applier: Applier<Outcome>;
  readonly own: OwnProposals<Outcome>;
};

/** Returns null if checkpoints are disabled, in which case the log is never compacted. */
export function createStateCheckpoints<Outcome>(
  { checkpoints, clock, observer }: ReplicaOptions<Outcome>,
  { applier, own }: Pick<DriverParts<Outcome>, 'applier' | 'own'>,
  events: StateCheckpointEvents,
): StateCheckpoints<Outcome> | null {
  if (checkpoints === null) return null;
  return new StateCheckpoints({ ...events, checkpoints, clock, observer, applier, own });
}

/** A snapshot that the core has accepted, tracked until the state machine is restored from it. */
type AcceptedSnapshot = {
  readonly meta: SnapshotMeta;
  readonly offer: SnapshotOffer;
  /**
   * The sequence number of this node's latest proposal when the snapshot was accepted. The snapshot may cover that
   * proposal and earlier ones, and this node would then never see their outcomes.
   */
  readonly lastOwnSequence: number;
  isInstalled: boolean;
};

/**
 * Manages the durable applied state (Raft §7): saves checkpoints, restores one at startup, and installs a leader's
 * snapshots.
 */
export class StateCheckpoints<Outcome> {
  private readonly checkpointer: Checkpointer<Outcome>;
  private readonly restorer: StateRestorer<Outcome>;
  private readonly offers: SnapshotOffer[] = [];
  private offerInStep: SnapshotOffer | null = null;
  private accepted: AcceptedSnapshot[] = [];
  private discarding: Promise<unknown> = Promise.resolve();
  private hasRun = false;

  constructor(private readonly options: StateCheckpointsOptions<Outcome>) {
    const { checkpoints, clock, observer, onSaved, onStoreFailed: onOverdue, onFailed } = options;
    this.checkpointer = new Checkpointer({ checkpoints, clock, observer, onSaved, onOverdue, onFailed });
    this.restorer = new StateRestorer({ checkpoints, clock, onRestored: (meta) => this.restored(meta) });
  }

  /** The latest durable checkpoint; 0 = none. */
  get savedIndex(): LogIndex {
    return this.checkpointer.savedIndex;
  }

  get lagBytes(): number {
    return this.checkpointer.lagBytes;
  }

  get isRestoring(): boolean {
    return this.restorer.isRestoring;
  }

  /** Restores the state machine from the durable checkpoint, unless it is already that far. @throws LogStoreError */
  async catchUpWith({ checkpoint }: DurableState): Promise<void> {
    if (checkpoint === null || checkpoint.index <= this.options.applier.appliedIndex) return;
    await this.restorer.restore(checkpoint.index);
  }

  /** See `Checkpointer.saveOverdue`. */
  saveOverdue(): Promise<void> {
    return this.checkpointer.saveOverdue();
  }

  begin(durable: DurableState, run: RaftRun): void {
    this.hasRun = true;
    this.checkpointer.begin(durable.checkpoint, run);
  }

  /** Cancels the ended run's pending work. Resolves when no store call is in flight. */
  async endRun(): Promise<void> {
    this.hasRun = false;
    const lost = this.accepted.filter(({ isInstalled }) => !isInstalled).map(({ offer }) => offer);
    if (this.offerInStep !== null) lost.push(this.offerInStep);
    lost.push(...this.offers.splice(0));
    this.accepted = [];
    this.offerInStep = null;
    for (const offer of lost) offer.onEnded('lost');
    await Promise.all([this.checkpointer.suspend(), this.restorer.idle(), this.discarding]);
  }

  /** Stops permanently. */
  async close(): Promise<void> {
    this.checkpointer.requests.failAll(shuttingDown());
    await Promise.all([this.endRun(), this.restorer.cancel()]);
  }

  /** Entries were applied, or a checkpoint has ended: the next one may be due. */
  applied(): void {
    if (!this.options.applier.isInsideEntry) this.checkpointer.applied(this.options.applier);
  }

  /** Implements `Replica.checkpoint`. The checkpoint is taken in the next turn, by `takeRequested`. */
  request(urgency: CheckpointUrgency): Promise<LogIndex> {
    const { appliedIndex } = this.options.applier;
    if (appliedIndex <= this.savedIndex) return Promise.resolve(this.savedIndex);
    return this.checkpointer.requests.add(appliedIndex, urgency);
  }

  takeRequested(): void {
    if (this.checkpointer.requests.wantedIndex > 0) this.applied();
  }

  logWritten(): void {
    this.checkpointer.logWritten();
  }

  compactLog(base: LogPosition): void {
    this.checkpointer.compactLog(base);
  }

  /** Queues a completely received snapshot for the core. */
  offer(offer: SnapshotOffer): void {
    if (this.hasRun) this.offers.push(offer);
    else offer.onEnded('lost');
  }

  /** Passes each queued snapshot to the core. One for which the core emits no `installSnapshot` is discarded. */
  tellCore(stepCore: (offer: SnapshotOffer) => void): void {
    for (let offer = this.offers.shift(); offer !== undefined; offer = this.offers.shift()) {
      this.offerInStep = offer;
      stepCore(offer);
      if (this.offerInStep !== null) this.discard(offer);
      this.offerInStep = null;
    }
  }

  /**
   * Handles the effect `installSnapshot`: queues the installation behind the pending writes, and the restore of the
   * state machine behind the entries that wait to be applied.
   * @param identitySaved see `StoreWatch.snapshotAccepted`
   * @throws InvariantViolation unless `tellCore` passed this snapshot to the core in the current step
   */
  takenByCore(run: RaftRun, effect: InstallEffect, identitySaved?: Promise<void>): void {
    const offer = this.offerInStep;
    if (offer === null || offer.staging.snapshot.index !== effect.snapshot.index) {
      throw new InvariantViolation(`no snapshot at ${effect.snapshot.index} waits to be installed`);
    }
    this.offerInStep = null;
    const { applier, own } = this.options;
    this.accepted.push({ meta: effect.snapshot, offer, lastOwnSequence: own.latestSequence, isInstalled: false });
    applier.enqueueSnapshot(effect.snapshot);
    run.installSnapshot(effect, async () => {
      await identitySaved;
      await this.install(offer, effect);
    });
  }

  /** The oldest pending installation is durable. */
  installed(): void {
    const snapshot = this.accepted.find(({ isInstalled }) => !isInstalled);
    invariant(snapshot !== undefined, 'a snapshot was installed that nobody wanted');
    snapshot.isInstalled = true;
    this.options.applier.installed();
    snapshot.offer.onEnded('installed');
  }

  /** Starts restoring the state machine from an installed snapshot, once everything committed before it is applied. */
  restoreNext(): void {
    const meta = this.options.applier.awaitedSnapshot;
    const next = this.accepted[0];
    if (meta === null || next?.isInstalled !== true || this.restorer.isRestoring) return;
    this.restorer.restore(meta.index).catch((error: unknown) => this.options.onStoreFailed(error));
  }

  private async install({ staging }: SnapshotOffer, { hardState, keepsTail }: InstallEffect): Promise<void> {
    // A checkpoint of the old state that was saved after the installation would corrupt the snapshot's rows.
    await this.checkpointer.suspend();
    await this.options.checkpoints.store.installSnapshot({ staging, hardState, keepsTail });
  }

  private restored(meta: SnapshotMeta): void {
    const { applier, own, onRestored } = this.options;
    applier.restored(meta);
    this.checkpointer.restored(meta, applier);
    for (let next = this.accepted[0]; next !== undefined && next.meta.index <= meta.index; next = this.accepted[0]) {
      // The snapshot may cover these proposals, in which case this node never sees their outcomes.
      own.failSentUpTo(next.lastOwnSequence, 'the leader sent a snapshot instead of the entries');
      this.accepted.shift();
    }
    if (this.hasRun && this.accepted.length === 0) this.checkpointer.resume();
    onRestored(meta);
  }

  private discard(offer: SnapshotOffer): void {
    this.discarding = offer.staging
      .discard()
      .catch((error: unknown) => {
        this.options.observer.warning?.('a snapshot that is not needed could not be discarded', {
          error: String(error),
        });
      })
      .then(() => offer.onEnded('notNeeded'));
  }
}
