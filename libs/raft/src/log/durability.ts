import type { Effect } from '../effects.js';
import type { HardState } from './hard-state.js';
import { logIndex, persistId, type LogIndex, type PersistId } from '../ids.js';
import { invariant } from '../invariant.js';
import type { RaftLog } from './raft-log.js';
import type { SnapshotMeta } from './snapshot-meta.js';

/** An effect that writes to the store. A step has at most one. */
export type WriteEffect = Extract<Effect, { readonly type: 'persist' | 'installSnapshot' }>;

type SnapshotInstallation = { readonly snapshot: SnapshotMeta; readonly keepsTail: boolean };

/** A write that was handed to the driver and is not reported durable yet. */
type PendingPersist = {
  readonly persistId: PersistId;
  readonly isInstallation: boolean;
  readonly sizeBytes: number;
  readonly handedOutAtMs: number;
  /** How long the other nodes took to commit its entries; Infinity until they have. */
  committedAfterMs: number;
  /** When it was handed out, or when the write before it completed if that was later. */
  dueSinceMs: number;
  /** The last entry of this write that has not been truncated since; 0 if the write has no entries. */
  lastIndex: LogIndex;
};

/**
 * Tracks which part of the persistent state is on this node's disk, and what the current step must write.
 *
 * In the paper, a node writes to stable storage before it responds (Raft Figure 2). Here writes are asynchronous, and
 * each message names the write that it must wait for. A step has at most one write, which is its first effect.
 */
export class Durability {
  /** How long the store took for its latest write. */
  lastWriteMs = 0;
  /** The most entry bytes that the store can be writing now: all that were pending at `waitingSinceMs`. */
  writingBytes = 0;
  private pendingBytes = 0;
  private readonly pending: PendingPersist[] = [];
  /** How many of the pending writes, from the oldest, are known to be committed. */
  private committedCount = 0;
  private lastPersistId = persistId(0);
  /** The last write that includes a hard state, whether or not it has completed. */
  private lastHardStateId = persistId(0);
  private hardStateChanged = false;
  private truncatedFrom: LogIndex | null = null;
  private appendedFrom: LogIndex | null = null;
  private installation: SnapshotInstallation | null = null;

  /** @param durableIndex last entry of the log that is on disk: the leader's own match index (FAILURE-MODES 6) */
  constructor(public durableIndex: LogIndex) {}

  noteHardState(): void {
    this.hardStateChanged = true;
  }

  noteAppended(from: LogIndex): void {
    this.appendedFrom ??= from;
  }

  /**
   * The entries from `from` on were truncated. Pending writes that contain them will still be reported as durable. By
   * then the log may hold other entries at those indexes, or the same ones appended again, so those reports must not
   * advance `durableIndex` past the truncation (FAILURE-MODES 6; an ABA problem).
   */
  noteTruncated(from: LogIndex): void {
    invariant(this.appendedFrom === null, 'a step truncates before it appends');
    this.truncatedFrom = from;
    this.capDurableIndex(logIndex(from - 1));
  }

  /**
   * The step installs a snapshot. The entries that it covers count as durable once the write completes.
   * @param installation.lastSharedIndex the log up to this index is the same before and after the installation
   */
  noteSnapshot(installation: SnapshotInstallation & { readonly lastSharedIndex: LogIndex }): void {
    invariant(this.truncatedFrom === null && this.appendedFrom === null, 'a step writes entries or a snapshot');
    const { snapshot, keepsTail, lastSharedIndex } = installation;
    this.installation = { snapshot, keepsTail };
    if (!keepsTail) this.capDurableIndex(lastSharedIndex);
  }

  /**
   * The write to wait for before sending a message that depends on the current term and vote; null if they are durable.
   */
  get hardStateWrite(): PersistId | null {
    if (this.hardStateChanged) return this.idOfThisStep();
    // Constant time: this runs for every message, even while a stalled disk has thousands of writes pending.
    const oldest = this.pending[0];
    return oldest !== undefined && oldest.persistId <= this.lastHardStateId ? this.lastHardStateId : null;
  }

  /** The write to wait for before sending a message that depends on the log too; null if everything is durable. */
  get latestWrite(): PersistId | null {
    if (this.isDirty) return this.idOfThisStep();
    return this.pending.at(-1)?.persistId ?? null;
  }

  /**
   * Since when the disk has owed a write without completing one; Infinity if none is pending. Time spent behind earlier
   * writes does not count, or a burst of large requests would make a working disk look stalled.
   */
  get waitingSinceMs(): number {
    return this.pending[0]?.dueSinceMs ?? Infinity;
  }

  /** How long the other nodes took to commit the oldest pending write without this one; Infinity if they have not. */
  get othersTookMs(): number {
    return this.pending[0]?.committedAfterMs ?? Infinity;
  }

  noteCommitted(index: LogIndex, nowMs: number): void {
    for (let next; (next = this.pending[this.committedCount]) !== undefined && next.lastIndex <= index;) {
      next.committedAfterMs = nowMs - next.handedOutAtMs;
      this.committedCount += 1;
    }
  }

  /** The store completed a write of the driver's own, behind which the pending ones had to wait. */
  noteOtherWrite(durationMs: number, nowMs: number): void {
    this.lastWriteMs = durationMs;
    this.writingBytes = this.pendingBytes;
    if (this.pending[0] !== undefined) this.pending[0].dueSinceMs = nowMs;
  }

  /** Whether the oldest pending write installs a snapshot, which is slow even on a healthy disk. */
  get isInstalling(): boolean {
    return this.pending[0]?.isInstallation ?? false;
  }

  /** Returns one write for all the persistent state that changed in this step; null if none did. */
  takeWrite(hardState: HardState, log: RaftLog, nowMs: number): WriteEffect | null {
    if (!this.isDirty) return null;
    const effect = this.writeOf(hardState, log);
    this.lastPersistId = effect.persistId;
    if (this.hardStateChanged) this.lastHardStateId = effect.persistId;
    const sizeBytes = this.appendedFrom === null ? 0 : log.sizeBytes(logIndex(this.appendedFrom - 1), log.lastIndex);
    this.pendingBytes += sizeBytes;
    if (this.pending.length === 0) this.writingBytes = sizeBytes;
    this.pending.push({
      sizeBytes,
      persistId: effect.persistId,
      isInstallation: this.installation !== null,
      handedOutAtMs: nowMs,
      committedAfterMs: Infinity,
      dueSinceMs: nowMs,
      lastIndex: this.installation?.snapshot.index ?? (this.appendedFrom === null ? logIndex(0) : log.lastIndex),
    });
    this.hardStateChanged = false;
    this.truncatedFrom = null;
    this.appendedFrom = null;
    this.installation = null;
    return effect;
  }

  /**
   * The write `id` and all before it are durable. Reports that come twice or late do no harm.
   * @throws InvariantViolation for a write that was never handed out
   */
  completed(id: PersistId, nowMs: number): void {
    invariant(id <= this.lastPersistId, 'a write was reported durable that was never handed out');
    if ((this.pending[0]?.persistId ?? Infinity) <= id) this.lastWriteMs = nowMs - this.waitingSinceMs;
    while (this.pending[0] !== undefined && this.pending[0].persistId <= id) {
      const { lastIndex, sizeBytes } = this.pending[0];
      this.pendingBytes -= sizeBytes;
      this.writingBytes = this.pendingBytes;
      if (lastIndex > this.durableIndex) this.durableIndex = lastIndex;
      this.pending.shift();
      if (this.committedCount > 0) this.committedCount -= 1;
      const [next] = this.pending;
      if (next !== undefined) next.dueSinceMs = nowMs;
    }
  }

  private get isDirty(): boolean {
    const { truncatedFrom, appendedFrom, installation } = this;
    return this.hardStateChanged || truncatedFrom !== null || appendedFrom !== null || installation !== null;
  }

  private writeOf({ currentTerm, votedFor }: HardState, log: RaftLog): WriteEffect {
    const id = this.idOfThisStep();
    const hardState = this.hardStateChanged ? { currentTerm, votedFor } : null;
    const { installation, truncatedFrom: truncateFrom } = this;
    if (installation !== null) return { type: 'installSnapshot', persistId: id, hardState, ...installation };
    const entries = this.appendedFrom === null ? [] : log.slice(this.appendedFrom, log.lastIndex);
    return { type: 'persist', persistId: id, hardState, truncateFrom, entries };
  }

  /**
   * Stops counting entries after `lastKept` as durable, now or when a pending write completes: they have left the log.
   */
  private capDurableIndex(lastKept: LogIndex): void {
    if (this.durableIndex > lastKept) this.durableIndex = lastKept;
    for (const persist of this.pending) if (persist.lastIndex > lastKept) persist.lastIndex = lastKept;
  }

  private idOfThisStep(): PersistId {
    return persistId(this.lastPersistId + 1);
  }
}
