import type { LogIndex, NodeId } from '@latchkey/raft';
import type { Crc32 } from './chunk-checksum.js';
import type { DriverCalls } from '../driver-calls.js';
import { IncomingSnapshot } from './incoming-snapshot.js';
import type { LeaderView } from '../leader-view.js';
import { MAX_ENDED_SNAPSHOTS_REMEMBERED } from '../limits.js';
import type { SnapshotChunk, SnapshotProgress } from './outgoing-snapshot.js';
import type { CheckpointStore, SnapshotStaging } from '../ports/checkpoint-store.js';
import type { Clock } from '../ports/clock.js';
import type { ReplicaObserver } from '../ports/observer.js';

export type SnapshotReceiverOptions = {
  readonly checkpoints: Pick<CheckpointStore, 'stageSnapshot'>;
  readonly crc32: Crc32;
  readonly calls: DriverCalls;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly idleMs: number;
  /** Another leader's transfer replaces the current one after that has made no progress for so long. */
  readonly takeoverMs: number;
  readonly observer: ReplicaObserver;
  /** The last entry that this node has applied. */
  readonly appliedIndex: () => LogIndex;
  /** Whether many entries wait to be applied. A snapshot queues behind them, and would let the leader send as many again. */
  readonly isBacklogged: () => boolean;
};

/**
 * The receiving side of InstallSnapshot (Raft §7, Figure 13), for one transfer at a time. Only a leader can start a
 * transfer but, unlike in the paper, the transfer may finish after that leader's term, so that an election does not
 * waste a long transfer. A transfer from a later leader waits meanwhile.
 */
export class SnapshotReceiver {
  private current: IncomingSnapshot | null = null;
  /** The keys of ended transfers, oldest first, so that a delayed copy of a first chunk cannot restart one. */
  private readonly ended = new Set<string>();
  /** The key of the last transfer that was told to wait. */
  private waitingKey: string | null = null;
  /**
   * The first chunk of a transfer that waits for the current one. Its sender repeats it ever more rarely, so as not to
   * fill a narrow link, and the transfer must begin as soon as the current one stalls.
   */
  private successor: { readonly from: NodeId; readonly chunk: SnapshotChunk; readonly view: LeaderView } | null = null;
  private lastReleased: Promise<void> = Promise.resolve();

  constructor(private readonly options: SnapshotReceiverOptions) {}

  take(from: NodeId, chunk: SnapshotChunk, view: LeaderView): void {
    const { current } = this;
    const isCurrent = current !== null && isSame(current, from, chunk);
    if (chunk.snapshot.index <= this.options.appliedIndex() && !(isCurrent && current.isOffered)) {
      if (isCurrent) this.drop(current, null);
      this.answer(from, chunk, 'complete');
    } else if (isCurrent) current.take(chunk);
    else if (this.mustRefuse(from, chunk, view)) this.answer(from, chunk, 'refused');
    else if (this.options.clock.nowMs() < this.takeoverAtMs(from)) {
      this.successor = { from, chunk, view };
      this.postpone(from, chunk);
    } else if (this.options.isBacklogged()) this.postpone(from, chunk);
    else this.begin(from, chunk);
  }

  transferring(peer: NodeId): void {
    if (this.current?.from === peer) this.current.transferring();
  }

  nextDeadlineMs(): number {
    const takeoverAtMs = this.successor === null ? Infinity : this.takeoverAtMs(this.successor.from);
    return Math.min(takeoverAtMs, this.current?.nextDeadlineMs() ?? Infinity);
  }

  expire(nowMs: number): void {
    this.current?.expire(nowMs);
    const { successor } = this;
    if (successor === null || nowMs < this.takeoverAtMs(successor.from)) return;
    this.successor = null;
    this.take(successor.from, successor.chunk, successor.view);
  }

  /**
   * Drops the current transfer when the node stops or reloads its store. The sender's next chunk is refused. A complete
   * snapshot that was already passed to the driver is not dropped here: the driver installs or discards it.
   */
  reset(): void {
    if (this.current !== null && !this.current.isOffered)
      this.drop(this.current, 'the store failed, or this node stops');
  }

  /** Calls `reset`, and resolves when the dropped transfer's staged rows are discarded. */
  async close(): Promise<void> {
    this.reset();
    await this.lastReleased;
  }

  private mustRefuse(from: NodeId, chunk: SnapshotChunk, view: LeaderView): boolean {
    if (this.ended.has(keyOf(from, chunk.transferId))) return true;
    // This node does not have the earlier chunks, for example because it restarted, so the transfer cannot continue.
    if (chunk.sequence !== 0) return true;
    if (chunk.leaderTerm < view.term) return true;
    if (chunk.leaderTerm === view.term && view.leaderId !== null && view.leaderId !== from) return true;
    return this.current !== null && chunk.leaderTerm < this.current.leaderTerm;
  }

  /**
   * Until when a new transfer must wait for the current one. A closed connection is not taken as the end of the current
   * one, because a sender that is only paused loses its connection too.
   */
  private takeoverAtMs(from: NodeId): number {
    const { current } = this;
    if (current === null || (current.from === from && !current.isOffered)) return -Infinity;
    return current.stallsAtMs(this.options.takeoverMs);
  }

  /** The sender will repeat its first chunk. */
  private postpone(from: NodeId, first: SnapshotChunk): void {
    this.waitingKey = keyOf(from, first.transferId);
    this.answer(from, first, 'receiving');
  }

  private begin(from: NodeId, first: SnapshotChunk): void {
    const { checkpoints, crc32, calls, clock, idleMs } = this.options;
    if (this.current !== null) this.drop(this.current, 'superseded by another snapshot');
    this.current = new IncomingSnapshot({
      from,
      first,
      predecessor: this.lastReleased,
      checkpoints,
      crc32,
      calls,
      clock,
      idleMs,
      onWhole: (transfer, staging) => this.offer(transfer, staging),
      onFailed: (transfer, problem) => this.failed(transfer, problem),
    });
    this.observe(this.current, 'begun');
    this.current.take(first);
  }

  private offer(transfer: IncomingSnapshot, staging: SnapshotStaging): void {
    this.options.calls.offerSnapshot({
      from: transfer.from,
      term: transfer.leaderTerm,
      staging,
      onEnded: (end) => {
        transfer.consumed();
        // Refuse the transfer that was waiting for this one: with a snapshot installed, this node can probably catch up
        // from the leader's log. If it cannot, the leader starts a new transfer with its latest checkpoint.
        if (end === 'installed' && this.waitingKey !== null) this.ended.add(this.waitingKey);
        this.forget(transfer);
        this.observe(transfer, end === 'installed' ? 'completed' : 'failed');
        this.answer(transfer.from, transfer, end === 'lost' ? 'refused' : 'complete');
      },
    });
  }

  private failed(transfer: IncomingSnapshot, problem: string): void {
    this.drop(transfer, problem);
    this.answer(transfer.from, transfer, 'refused');
  }

  /** @param problem null when the snapshot is not needed any more */
  private drop(transfer: IncomingSnapshot, problem: string | null): void {
    const { from: peer, byteCount } = transfer;
    transfer.cancel();
    this.lastReleased = transfer.released();
    this.forget(transfer);
    this.observe(transfer, 'failed');
    if (problem === null) return;
    this.options.observer.warning?.('an incoming snapshot was dropped', { peer, problem, byteCount });
  }

  private forget(transfer: IncomingSnapshot): void {
    if (this.current === transfer) [this.current, this.successor] = [null, null];
    this.ended.add(keyOf(transfer.from, transfer.transferId));
    for (const oldest of this.ended) {
      if (this.ended.size <= MAX_ENDED_SNAPSHOTS_REMEMBERED) return;
      this.ended.delete(oldest);
    }
  }

  private answer(to: NodeId, { transferId }: { readonly transferId: number }, state: SnapshotProgress['state']): void {
    this.options.calls.send(to, { type: 'snapshotProgress', transferId, nextSequence: 0, state });
  }

  private observe(transfer: IncomingSnapshot, state: 'begun' | 'completed' | 'failed'): void {
    const { from: peer, byteCount } = transfer;
    this.options.observer.snapshotTransfer?.({ peer, direction: 'in', state, byteCount });
  }
}

const keyOf = (from: NodeId, transferId: number): string => `${from} ${transferId}`;

const isSame = (transfer: IncomingSnapshot, from: NodeId, { transferId }: SnapshotChunk): boolean =>
  transfer.from === from && transfer.transferId === transferId;
