import type { LogIndex, NodeId, Term } from './ids.js';
import type { Membership } from './membership/membership.js';
import type { Role } from './effects.js';

/** The leader's view of one peer's replication progress. */
export type PeerProgress = {
  readonly peer: NodeId;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly inFlightAppends: number;
  readonly recentlyActive: boolean;
};

/** A copy of the node's state, for the driver, status endpoints and metrics. The core never reads it. */
export type RaftStatus = {
  readonly nodeId: NodeId;
  readonly role: Role;
  readonly currentTerm: Term;
  readonly votedFor: NodeId | null;
  readonly leaderId: NodeId | null;
  readonly commitIndex: LogIndex;
  readonly lastApplied: LogIndex;
  readonly firstLogIndex: LogIndex;
  readonly lastLogIndex: LogIndex;
  /** Index of the latest durable checkpoint; 0 if there is none. */
  readonly snapshotIndex: LogIndex;
  readonly membership: Membership;
  /** The target of the leadership transfer in progress. */
  readonly transferTarget: NodeId | null;
  /** Writes are pending, and none has completed for `RaftConfig.diskStallTimeoutMs`, or longer for a large one. */
  readonly isDiskStalled: boolean;
  /** How long the latest write took here or, on a leader, at its slowest peer. At most `diskStallTimeoutMs`. */
  readonly writeDelayMs: number;
  /** Empty unless this node leads. */
  readonly progress: readonly PeerProgress[];
};
