import type { HardState } from './log/hard-state.js';
import type { LogIndex, NodeId, PersistId, ProposalId, ReadId, Term } from './ids.js';
import type { LogEntry } from './log/log-entry.js';
import type { Membership, MembershipRefusal } from './membership/membership.js';
import type { RaftMessage } from './messages.js';
import type { LogPosition, SnapshotMeta } from './log/snapshot-meta.js';

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** `transferring`: a leadership transfer is in progress; retry at the next leader. */
export type ProposalRefusal = 'notLeader' | 'overloaded' | 'tooLarge' | 'transferring';

/** Why a leadership transfer failed. `timedOut`: the target did not take over in time. */
export type TransferFailure =
  | 'notLeader'
  | 'notVoter'
  | 'noTarget'
  | 'alreadyTransferring'
  | 'changePending'
  | 'timedOut';

/**
 * An action that the driver must carry out. Effects are run in the order given. Writes (`persist`, `installSnapshot`)
 * must become durable in the order of their ids, and consecutive `persist` effects may be merged into one transaction.
 * A `send` with `afterPersist` must be held back until that write is durable (Raft Figure 2: update stable storage
 * before responding).
 */
export type Effect =
  /** Write atomically: hard state if given; drop everything from `truncateFrom` on if given; then append `entries`. */
  | {
      readonly type: 'persist';
      readonly persistId: PersistId;
      readonly hardState: HardState | null;
      readonly truncateFrom: LogIndex | null;
      readonly entries: readonly LogEntry[];
    }
  /**
   * Replaces the step's `persist` (Raft §7). Write atomically: the hard state if given; the snapshot reported by
   * `snapshotReceived`, as the new applied state; and a log that starts after the snapshot. Existing entries after the
   * snapshot are kept only if `keepsTail`. Later `persist` and `apply` effects continue from there.
   */
  | {
      readonly type: 'installSnapshot';
      readonly persistId: PersistId;
      readonly hardState: HardState | null;
      readonly snapshot: SnapshotMeta;
      readonly keepsTail: boolean;
    }
  /** The durable log may drop everything up to and including `base`. The driver decides when. */
  | { readonly type: 'compactLog'; readonly base: LogPosition }
  /** The peer needs entries that are compacted: send it the latest checkpoint, which is at `snapshot` or later. */
  | { readonly type: 'sendSnapshot'; readonly to: NodeId; readonly snapshot: SnapshotMeta }
  /** Send at once, or only after the named persist (and all before it) is durable. May be dropped by the network. */
  | {
      readonly type: 'send';
      readonly to: NodeId;
      readonly message: RaftMessage;
      readonly afterPersist: PersistId | null;
    }
  /** Committed entries for the state machine, in log order. One `RaftNode` never emits an entry twice. */
  | { readonly type: 'apply'; readonly entries: readonly LogEntry[] }
  /** Check, starting now, that no other process has claimed this node's store. If none has, report `claimConfirmed`. */
  | { readonly type: 'confirmClaim'; readonly term: Term; readonly round: number }
  /** The read may be served, and is linearizable, once the state machine has applied `readIndex` (Raft thesis §6.4). */
  | { readonly type: 'completeRead'; readonly readId: ReadId; readonly readIndex: LogIndex }
  /** This read attempt failed: no leader, leadership lost, or a timeout. Retry with a new id. */
  | { readonly type: 'failRead'; readonly readId: ReadId }
  /** The leader appended the proposal to its log. It is neither durable nor committed yet. */
  | {
      readonly type: 'proposalAppended';
      readonly proposalId: ProposalId;
      readonly index: LogIndex;
      readonly term: Term;
    }
  /** The proposal was not appended, so it is safe to retry on another node. */
  | { readonly type: 'proposalRefused'; readonly proposalId: ProposalId; readonly reason: ProposalRefusal }
  | {
      readonly type: 'membershipChangeAppended';
      readonly proposalId: ProposalId;
      readonly index: LogIndex;
      readonly term: Term;
    }
  | {
      readonly type: 'membershipChangeRefused';
      readonly proposalId: ProposalId;
      readonly reason: MembershipRefusal;
    }
  /** A membership, possibly joint, was committed or arrived in an installed snapshot. */
  | { readonly type: 'membershipCommitted'; readonly index: LogIndex; readonly membership: Membership }
  | { readonly type: 'transferFailed'; readonly reason: TransferFailure }
  /** The leader gave up waiting for a majority's response, or for a write of its own store. */
  | { readonly type: 'steppedDown'; readonly awaited: 'majority' | 'store' }
  /** This node was removed from the cluster and must stop. */
  | { readonly type: 'removed' }
  | { readonly type: 'roleChanged'; readonly role: Role; readonly term: Term; readonly leaderId: NodeId | null };
