import type { LogIndex, LogPosition, PersistId, SnapshotMeta } from '@latchkey/raft';
import { logIndex } from '@latchkey/raft';
import { CheckpointRequests } from './checkpoint-requests.js';
import {
  CHECKPOINT_REQUEST_MAX_FAILURES,
  CHECKPOINT_RETRY_MAX_MS,
  CHECKPOINT_RETRY_MIN_MS,
  MAX_CHECKPOINTS_BEHIND,
  MIN_TIMER_DELAY_MS,
} from '../limits.js';
import type { Checkpoint } from '../ports/checkpoint-store.js';
import type { Clock, Timer } from '../ports/clock.js';
import type { LogStoreError } from '../ports/log-store.js';
import type { ReplicaObserver } from '../ports/observer.js';
import type { CheckpointOptions } from '../replica-api.js';
import { isRecoverable } from '../persistence/store-reload.js';

/** The applier's progress: the position that a checkpoint would have, and how much replay it would save a restart. */
export type AppliedProgress = {
  readonly position: SnapshotMeta;
  readonly appliedIndex: LogIndex;
  readonly appliedByteCount: number;
  /** The last entry received from the current core. Behind `appliedIndex` while a new core hands out entries again. */
  readonly takenIndex: LogIndex;
};

/** The progress of log writes in the current `RaftRun`. */
export type LogProgress = {
  readonly lastPersistId: PersistId;
  isDurable(id: PersistId): boolean;
};

export type CheckpointerOptions<Outcome> = {
  readonly checkpoints: CheckpointOptions<Outcome>;
  readonly clock: Clock;
  readonly observer: ReplicaObserver;
  readonly onSaved: (index: LogIndex) => void;
  /** Saving has failed for too long. The driver must end the run, and call `saveOverdue` before it starts the next. */
  readonly onOverdue: (error: LogStoreError) => void;
  /** The store must not be used any more. */
  readonly onFailed: (error: unknown) => void;
};

type PendingCheckpoint = Checkpoint & {
  readonly takenAtMs: number;
  /**
   * The log write that must be durable before the checkpoint is saved, so that the stored log reaches the checkpoint's
   * index. Null after a reload, until the new core has handed out the entries up to that index again.
   */
  awaitedPersistId: PersistId | null;
  /** Saving has failed, and the log has meanwhile grown past the limit; see `MAX_CHECKPOINTS_BEHIND`. */
  isOverdue: boolean;
  failureCount: number;
};

/**
 * Saves checkpoints of the applied state at intervals, and compacts the stored log (Raft §7). Only one checkpoint is
 * pending at a time. One that cannot be saved is kept and retried, because each holds only the changes since the one
 * before.
 */
export class Checkpointer<Outcome> {
  /** Callers of `Replica.checkpoint`. */
  readonly requests: CheckpointRequests;
  private saved = logIndex(0);
  private pending: PendingCheckpoint | null = null;
  private waitingBase: LogPosition | null = null;
  private saving: Promise<void> | null = null;
  private compacting: Promise<void> | null = null;
  private compactionEnd = new AbortController();
  private isSuspended = true;
  private retryTimer: Timer | null = null;
  private retryDelayMs = CHECKPOINT_RETRY_MIN_MS;
  private delayTimer: Timer | null = null;
  private appliedByteCount = 0;
  private savedByteCount = 0;
  /** Where the last checkpoint was taken, or the state restored. */
  private lastTaken = { index: logIndex(0), byteCount: 0 };
  private log: LogProgress | null = null;

  constructor(private readonly options: CheckpointerOptions<Outcome>) {
    this.requests = new CheckpointRequests(options.clock);
  }

  /** The latest durable checkpoint; 0 = none. */
  get savedIndex(): LogIndex {
    return this.saved;
  }

  /** The size of the entries that were applied after the latest durable checkpoint. */
  get lagBytes(): number {
    return this.appliedByteCount - this.savedByteCount;
  }

  /** Called when a run starts with the store's `checkpoint`. The state machine is already at or beyond it. */
  begin(checkpoint: SnapshotMeta | null, log: LogProgress): void {
    this.log = log;
    const { pending } = this;
    const loadedIndex = checkpoint?.index ?? logIndex(0);
    if (pending !== null && pending.meta.index === loadedIndex) this.noteSaved(pending);
    // An installed snapshot superseded the pending checkpoint, and the state machine was restored from it.
    else if (pending !== null && pending.meta.index < loadedIndex) this.pending = null;
    else if (pending !== null) pending.awaitedPersistId = null;
    this.savedAt(loadedIndex);
    this.resume();
  }

  /** Takes a checkpoint if one is due. */
  applied(applied: AppliedProgress): void {
    const { pending, log } = this;
    this.appliedByteCount = applied.appliedByteCount;
    if (log === null || this.isSuspended) return;
    if (pending === null) this.takeIfDue(applied, log);
    else if (pending.awaitedPersistId === null && applied.takenIndex >= pending.meta.index) {
      pending.awaitedPersistId = log.lastPersistId;
    }
    this.saveIfDurable();
  }

  /** More of the log became durable. */
  logWritten(): void {
    if (this.pending !== null) this.saveIfDurable();
  }

  /** Compacts in the background. A queued request is replaced by a later one. */
  compactLog(base: LogPosition): void {
    this.waitingBase = base;
    this.compactNext();
  }

  /** Starts no save or compaction until `resume`. Resolves when the store calls in flight have ended. */
  async suspend(): Promise<void> {
    this.isSuspended = true;
    this.retryTimer?.cancel();
    this.retryTimer = null;
    this.cancelDelay();
    this.compactionEnd.abort();
    await Promise.all([this.saving, this.compacting]);
  }

  /**
   * Saves an overdue checkpoint between two runs, so that the next run does not start with an oversized log.
   * @throws LogStoreError
   */
  async saveOverdue(): Promise<void> {
    const { pending } = this;
    if (pending?.isOverdue !== true) return;
    await this.save(pending);
    this.noteSaved(pending);
  }

  resume(): void {
    this.isSuspended = false;
    this.saveIfDurable();
    this.compactNext();
  }

  /** The state machine was restored from a durable checkpoint, which supersedes any pending save or compaction. */
  restored(meta: SnapshotMeta, applied: { readonly appliedByteCount: number }): void {
    this.lastTaken = { index: meta.index, byteCount: applied.appliedByteCount };
    this.appliedByteCount = applied.appliedByteCount;
    this.savedByteCount = applied.appliedByteCount;
    this.pending = null;
    this.waitingBase = null;
    this.savedAt(meta.index);
  }

  private takeIfDue(applied: AppliedProgress, log: LogProgress): void {
    const { everyEntries, everyBytes, stateMachine } = this.options.checkpoints;
    const { appliedIndex, appliedByteCount } = applied;
    const isDue =
      appliedIndex - this.lastTaken.index >= everyEntries || appliedByteCount - this.lastTaken.byteCount >= everyBytes;
    const isWanted = this.requests.wantedIndex > this.lastTaken.index;
    if (!(isDue || isWanted) || appliedIndex === this.lastTaken.index) return;
    // A joining node learns the membership from a log entry. A checkpoint before that entry would record no members.
    if (applied.position.membership.voters.length === 0) return;
    this.lastTaken = { index: appliedIndex, byteCount: appliedByteCount };
    this.pending = {
      meta: applied.position,
      changes: stateMachine.takeChanges(),
      takenAtMs: this.options.clock.nowMs(),
      // The core requests the write of an entry before it hands the entry out to be applied, so the latest write covers
      // every applied entry.
      awaitedPersistId: applied.takenIndex >= appliedIndex ? log.lastPersistId : null,
      isOverdue: false,
      failureCount: 0,
    };
  }

  /**
   * Saves the pending checkpoint once the durable log reaches it. Otherwise a crash could leave a gap between the two.
   */
  private saveIfDurable(): void {
    const { pending, log } = this;
    if (pending === null || log === null || this.isSuspended) return;
    if (this.saving !== null || this.retryTimer !== null) return;
    if (pending.awaitedPersistId === null || !log.isDurable(pending.awaitedPersistId)) return;
    if (this.isWorthWaiting(pending)) return;
    this.cancelDelay();
    this.saving = this.save(pending).then(
      () => {
        this.saving = null;
        this.noteSaved(pending);
        this.options.onSaved(pending.meta.index);
      },
      (error: unknown) => {
        this.saving = null;
        this.saveFailed(pending, error);
      },
    );
  }

  /**
   * Whether to delay the save because many of its rows may soon be obsolete. Checked again after each applied batch,
   * and when the maximum delay ends.
   */
  private isWorthWaiting({ changes, takenAtMs }: PendingCheckpoint): boolean {
    const { checkpoints, clock } = this.options;
    const { patience } = checkpoints;
    if (patience === undefined || this.requests.areUrgent || (changes.passingCount?.() ?? 0) < patience.passingRows)
      return false;
    if (this.appliedByteCount - this.lastTaken.byteCount >= patience.maxDelayBytes) return false;
    const leftMs = takenAtMs + patience.maxDelayMs - clock.nowMs();
    if (leftMs < MIN_TIMER_DELAY_MS) return false;
    this.delayTimer ??= clock.setTimer(leftMs, () => {
      this.delayTimer = null;
      this.saveIfDurable();
    });
    return true;
  }

  private cancelDelay(): void {
    this.delayTimer?.cancel();
    this.delayTimer = null;
  }

  /** A store that throws at once is treated like one whose promise rejects. */
  private async save({ meta, changes }: PendingCheckpoint): Promise<void> {
    await this.options.checkpoints.store.save({ meta, changes });
  }

  private noteSaved({ meta, takenAtMs }: PendingCheckpoint): void {
    this.pending = null;
    this.savedByteCount = this.lastTaken.byteCount;
    this.savedAt(meta.index);
    this.options.checkpoints.stateMachine.changesSaved(meta.index);
    this.retryDelayMs = CHECKPOINT_RETRY_MIN_MS;
    this.options.observer.checkpointed?.({
      index: meta.index,
      durationMs: this.options.clock.nowMs() - takenAtMs,
    });
  }

  private savedAt(index: LogIndex): void {
    this.saved = index;
    this.requests.saved(index);
  }

  private saveFailed(pending: PendingCheckpoint, error: unknown): void {
    if (!isRecoverable(error)) {
      this.options.onFailed(error);
      return;
    }
    this.options.observer.storeFailed?.({ operation: 'checkpoint', summary: error.summary });
    pending.failureCount += 1;
    if (pending.failureCount >= CHECKPOINT_REQUEST_MAX_FAILURES) this.requests.keepsFailing(error.summary);
    const maxBytes = MAX_CHECKPOINTS_BEHIND * this.options.checkpoints.everyBytes;
    pending.isOverdue = this.appliedByteCount - this.lastTaken.byteCount >= maxBytes;
    if (pending.isOverdue && !this.isSuspended) {
      this.options.onOverdue(error);
      return;
    }
    const delayMs = this.retryDelayMs;
    this.retryDelayMs = Math.min(delayMs * 2, CHECKPOINT_RETRY_MAX_MS);
    this.options.observer.warning?.('a checkpoint could not be saved; trying again', {
      code: error.code,
      error: error.message,
      delayMs,
    });
    if (this.isSuspended) return;
    this.retryTimer = this.options.clock.setTimer(delayMs, () => {
      this.retryTimer = null;
      this.saveIfDurable();
    });
  }

  private compactNext(): void {
    const base = this.waitingBase;
    if (base === null || this.compacting !== null || this.isSuspended) return;
    this.waitingBase = null;
    this.compacting = this.compact(base).then(
      () => this.compactionEnded(null),
      (error: unknown) => this.compactionEnded(error),
    );
  }

  private async compact(base: LogPosition): Promise<void> {
    this.compactionEnd = new AbortController();
    await this.options.checkpoints.store.compactLog(base, this.compactionEnd.signal);
  }

  private compactionEnded(error: unknown): void {
    this.compacting = null;
    if (error !== null && !isRecoverable(error)) {
      this.options.onFailed(error);
      return;
    }
    // No retry is needed: the next compaction covers these entries too.
    if (error !== null) {
      this.options.observer.warning?.('the log could not be compacted', { code: error.code, error: error.message });
    }
    this.compactNext();
  }
}
