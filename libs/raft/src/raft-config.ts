import type { NodeId } from './ids.js';
import type { Membership } from './membership/membership.js';

/** Settings of one Raft node. Times are milliseconds of the driver's monotonic clock. */
export type RaftConfig = {
  readonly nodeId: NodeId;
  /** The cluster's first membership. Used only while neither the log nor a snapshot holds one. */
  readonly initialMembership: Membership;
  readonly heartbeatIntervalMs: number;
  /** Each election timeout is drawn at random from [this, twice this] (Raft §5.2). */
  readonly electionTimeoutMs: number;
  /**
   * When the connection to the leader closes, a follower starts a pre-vote at once. If that fails, it retries after a
   * delay drawn from [this, twice this], then after longer ones. Should exceed a round trip on a busy machine.
   */
  readonly fastElectionRetryMs: number;
  /** Unacknowledged appends in flight to one peer. */
  readonly maxInFlightAppends: number;
  readonly maxInFlightBytes: number;
  /** Entry bytes in one append message; a single larger entry still travels alone. */
  readonly maxAppendBytes: number;
  /**
   * Bytes appended by this leader and not yet committed; above it proposals are refused as `overloaded`. Also the
   * committed bytes that a follower acknowledges beyond what it has applied.
   */
  readonly maxUncommittedBytes: number;
  /** Entries kept in the log before the latest checkpoint, for peers that are a little behind (FAILURE-MODES 20). */
  readonly trailingEntries: number;
  /**
   * A leader whose own write takes longer steps down, and does not campaign until the write completes
   * (FAILURE-MODES 30).
   */
  readonly diskStallTimeoutMs: number;
  /** Seed of the only randomness in the core: timeouts. Any integer. */
  readonly seed: number;
};
