import type { LogIndex, NodeId, SnapshotMeta } from '@latchkey/raft';
import type { DriverCalls } from '../driver-calls.js';
import type { LeaderView } from '../leader-view.js';
import {
  SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS,
  SNAPSHOT_IDLE_ELECTION_TIMEOUTS,
  SNAPSHOT_INSTALL_ELECTION_TIMEOUTS,
  SNAPSHOT_RETRANSMIT_HEARTBEATS,
  SNAPSHOT_RETRANSMIT_HEARTBEATS_MAX,
  SNAPSHOT_TAKEOVER_ELECTION_TIMEOUTS,
} from '../limits.js';
import type { SnapshotChunk, SnapshotProgress } from './outgoing-snapshot.js';
import type { CheckpointOptions, ReplicaOptions } from '../replica-api.js';
import { SnapshotReceiver } from './snapshot-receiver.js';
import { SnapshotSender } from './snapshot-sender.js';

/** Snapshots between this node and its peers, both ways. A node without a checkpoint store sends none and takes none. */
export class SnapshotTransfers {
  private readonly sender: SnapshotSender | null;
  private readonly receiver: SnapshotReceiver | null;

  constructor(
    options: Pick<ReplicaOptions<unknown>, 'raft' | 'clock' | 'incarnation' | 'observer'> & {
      readonly checkpoints: Pick<CheckpointOptions<unknown>, 'store' | 'crc32'> | null;
      readonly applier: { readonly appliedIndex: LogIndex; readonly backlogBytes: number };
    },
    private readonly calls: DriverCalls,
  ) {
    const { clock, incarnation, observer, applier, checkpoints } = options;
    const { heartbeatIntervalMs, electionTimeoutMs } = options.raft;
    const shared =
      checkpoints === null
        ? null
        : { checkpoints: checkpoints.store, crc32: checkpoints.crc32, calls, clock, observer };
    const timing = {
      retransmitMinMs: SNAPSHOT_RETRANSMIT_HEARTBEATS * heartbeatIntervalMs,
      retransmitMaxMs: SNAPSHOT_RETRANSMIT_HEARTBEATS_MAX * heartbeatIntervalMs,
      giveUpMs: SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS * electionTimeoutMs,
      installMs: SNAPSHOT_INSTALL_ELECTION_TIMEOUTS * electionTimeoutMs,
    };
    const idleMs = SNAPSHOT_IDLE_ELECTION_TIMEOUTS * electionTimeoutMs;
    const takeoverMs = SNAPSHOT_TAKEOVER_ELECTION_TIMEOUTS * electionTimeoutMs;
    this.sender = shared === null ? null : new SnapshotSender({ ...shared, timing, incarnation });
    const appliedIndex = (): LogIndex => applier.appliedIndex;
    const isBacklogged = (): boolean => applier.backlogBytes > options.raft.maxUncommittedBytes / 2;
    this.receiver =
      shared === null ? null : new SnapshotReceiver({ ...shared, idleMs, takeoverMs, appliedIndex, isBacklogged });
  }

  /** The effect `sendSnapshot`. */
  send(to: NodeId, snapshot: SnapshotMeta, view: LeaderView): void {
    if (this.sender === null) this.calls.give({ type: 'snapshotTransferEnded', peer: to, delivered: false });
    else this.sender.begin({ to, snapshot, leaderTerm: view.term });
  }

  takeChunk(from: NodeId, chunk: SnapshotChunk, view: LeaderView): void {
    const { transferId } = chunk;
    if (this.receiver !== null) this.receiver.take(from, chunk, view);
    else this.calls.send(from, { type: 'snapshotProgress', transferId, nextSequence: 0, state: 'refused' });
  }

  takeProgress(from: NodeId, progress: SnapshotProgress): void {
    this.sender?.progress(from, progress);
  }

  /** A chunk is partly across the link to or from this peer. It only postpones deadlines. */
  transferring(peer: NodeId): void {
    this.sender?.transferring(peer);
    this.receiver?.transferring(peer);
  }

  peerDown(peer: NodeId): void {
    this.sender?.peerDown(peer);
  }

  peerUp(peer: NodeId): void {
    this.sender?.peerUp(peer);
  }

  leaderChanged(view: LeaderView): void {
    this.sender?.leaderChanged(view);
  }

  nextDeadlineMs(): number {
    return Math.min(this.sender?.nextDeadlineMs() ?? Infinity, this.receiver?.nextDeadlineMs() ?? Infinity);
  }

  expire(nowMs: number): void {
    this.sender?.expire(nowMs);
    this.receiver?.expire(nowMs);
  }

  /**
   * Ends all transfers, because the store is about to be reloaded or the node is stopping. The store must not be
   * reloaded until this resolves, when their calls to it have ended.
   */
  async reset(): Promise<void> {
    await Promise.all([this.sender?.close(), this.receiver?.close()]);
  }
}
