import type { LogIndex, NodeId, PersistId, ProposalId, ReadId, Term } from './ids.js';
import type { MembershipChange } from './membership/membership.js';
import type { RaftMessage } from './messages.js';
import type { LogPosition, SnapshotMeta } from './log/snapshot-meta.js';

export type Proposal = { readonly proposalId: ProposalId; readonly data: Uint8Array };

/** Everything that can happen to a Raft node. One at a time, each with the monotonic time at which it is handled. */
export type Input =
  /** Time has passed. The driver sends one at `nextDeadlineMs()`; more often does no harm. */
  | { readonly type: 'tick' }
  | { readonly type: 'message'; readonly from: NodeId; readonly message: RaftMessage }
  | { readonly type: 'propose'; readonly proposals: readonly Proposal[] }
  /** This persist effect and all before it are durable. */
  | { readonly type: 'persisted'; readonly persistId: PersistId }
  /** The store completed a write that the core did not request, which shows that it works and how fast. */
  | { readonly type: 'storeChecked'; readonly durationMs: number }
  /** The driver's state machine has applied everything up to and including `index`. */
  | { readonly type: 'applied'; readonly index: LogIndex }
  | {
      readonly type: 'read';
      readonly readId: ReadId;
      /** A sole voter may ask its store again while a confirmation is in flight. */
      readonly mayOverlap?: boolean;
    }
  /** The result of the effect `confirmClaim` with the same fields. */
  | { readonly type: 'claimConfirmed'; readonly term: Term; readonly round: number }
  /**
   * Whether a caller on this node is waiting for commits (a watch, a forwarded proposal). Initially true. While false,
   * a follower of an idle leader learns of the last commit up to one heartbeat late, which saves two messages per
   * commit.
   */
  | { readonly type: 'commitNoticesWanted'; readonly wanted: boolean }
  /** The connection to `peer` closed: a hint that it died. Safe even when wrong. */
  | { readonly type: 'peerDown'; readonly peer: NodeId }
  | { readonly type: 'peerUp'; readonly peer: NodeId }
  /** A message to or from `peer` is making progress, and holds up later ones. Safe even when wrong. */
  | { readonly type: 'peerTransferring'; readonly peer: NodeId; readonly isOutgoing?: boolean }
  /**
   * The applied state through `index` is saved in a durable checkpoint (the paper's snapshot, Raft §7). The log may be
   * compacted up to there, except for the trailing entries, and lagging peers may be sent the checkpoint.
   */
  | { readonly type: 'checkpointed'; readonly index: LogIndex }
  /** Compact the log up to the latest checkpoint, without trailing entries, unless a peer is known to need them. */
  | { readonly type: 'trimLog' }
  /**
   * The driver received and verified a complete snapshot from the leader of `term`, and holds it for `installSnapshot`.
   */
  | { readonly type: 'snapshotReceived'; readonly from: NodeId; readonly term: Term; readonly snapshot: SnapshotMeta }
  /**
   * The non-voter `peer` has a new, empty store. All its responses so far, including those in flight, describe the old
   * store (FAILURE-MODES 32). Ignored unless this node is the leader.
   */
  | { readonly type: 'peerStoreReplaced'; readonly peer: NodeId }
  /** The transfer requested by `sendSnapshot` has started. If it was queued, `snapshot` may be newer than requested. */
  | { readonly type: 'snapshotTransferBegun'; readonly peer: NodeId; readonly snapshot: LogPosition }
  /** The transfer requested by `sendSnapshot` has ended. `delivered`: the peer confirmed that it received all of it. */
  | { readonly type: 'snapshotTransferEnded'; readonly peer: NodeId; readonly delivered: boolean }
  /** Answered by `membershipChangeAppended` or `membershipChangeRefused`; done with `membershipCommitted`. */
  | { readonly type: 'changeMembership'; readonly proposalId: ProposalId; readonly change: MembershipChange }
  /**
   * Transfer leadership to `to`, or if null to the most up-to-date voter. Ends in `roleChanged` or `transferFailed`.
   */
  | { readonly type: 'transferLeadership'; readonly to: NodeId | null };
