import type { Input, NodeId, RaftStatus, Term } from '@latchkey/raft';
import type { PeerSender } from './peer-sender.js';
import type { LossReason } from './ports/identity-store.js';
import type { SnapshotStaging } from './ports/checkpoint-store.js';

/** Inputs of the core that come from a part of the driver, not from peers, disk or time. */
export type RequestedInput = Extract<
  Input,
  {
    readonly type:
      | 'snapshotTransferBegun'
      | 'snapshotTransferEnded'
      | 'changeMembership'
      | 'transferLeadership'
      | 'trimLog'
      | 'peerTransferring';
  }
>;

/** A complete, verified snapshot from a leader, staged in the checkpoint store. */
export type SnapshotOffer = {
  readonly from: NodeId;
  /** The term in which `from` leads. */
  readonly term: Term;
  readonly staging: SnapshotStaging;
  /**
   * Called once. `installed`: the snapshot is now the durable state. `notNeeded`: the core declined it, usually because
   * this node is further ahead, and it was discarded. `lost`: the node stopped or reloaded its store, which drops the
   * staging.
   */
  readonly onEnded: (end: 'installed' | 'notNeeded' | 'lost') => void;
};

/** The driver's methods that its components may call. */
export interface DriverCalls extends PeerSender {
  /**
   * Passes the input to the core in the next turn. If no core is running then, the input is dropped: the request behind
   * it was already failed when the run ended.
   */
  give(input: RequestedInput): void;
  /** Passes a received snapshot to the core in the next turn, and installs it if the core accepts it. */
  offerSnapshot(offer: SnapshotOffer): void;
  /** Schedules a turn, which checks deadlines and sends whatever is waiting for the leader. */
  schedule(): void;
  /** The core's status; null if no core is running. */
  runningStatus(): RaftStatus | null;
  /**
   * This node's data is invalid. The node stops participating, marks its store as lost and fails; see
   * `HistoryLoss.lose`.
   */
  loseHistory(reason: LossReason, why: string): void;
  /** Stops the node permanently, after a bug or an unrecoverable store error. */
  fail(error: unknown): void;
}
