import type { LogIndex, Membership, MembershipChange, NodeId, RaftConfig, RaftStatus } from '@latchkey/raft';
import type { CheckpointUrgency } from './snapshots/checkpoint-requests.js';
import type { Crc32 } from './snapshots/chunk-checksum.js';
import type { RejoinReason } from './ports/identity-store.js';
import type { IdentityOptions } from './identity/identity-options.js';
import type { CheckpointStore } from './ports/checkpoint-store.js';
import type { Clock } from './ports/clock.js';
import type { LogStore } from './ports/log-store.js';
import type { ReplicaObserver } from './ports/observer.js';
import type { PeerTransport } from './ports/peer-transport.js';
import type { CheckpointedStateMachine, StateMachine } from './ports/state-machine.js';

/** How long the save of a checkpoint may be delayed, so that later entries can make some of its rows obsolete. */
export type CheckpointPatience = {
  /** The save is delayed only if at least this many rows could become obsolete; see `StateChanges.passingCount`. */
  readonly passingRows: number;
  readonly maxDelayMs: number;
  /** The delay ends once this many bytes were applied during it, because the log cannot be compacted until the save. */
  readonly maxDelayBytes: number;
};

/** When and where the applied state is saved, which allows the log to be compacted (Raft §7). */
export type CheckpointOptions<Outcome> = {
  readonly store: CheckpointStore;
  /** Computes the checksums of snapshot chunks. */
  readonly crc32: Crc32;
  /** `ReplicaOptions.stateMachine` itself, or the state machine that it wraps. */
  readonly stateMachine: CheckpointedStateMachine<Outcome>;
  /** A checkpoint is begun when this many entries were applied since the last one, or this many bytes of them. */
  readonly everyEntries: number;
  readonly everyBytes: number;
  /** If absent, each checkpoint is saved without delay. */
  readonly patience?: CheckpointPatience;
};

export type ReplicaOptions<Outcome> = {
  readonly raft: RaftConfig;
  /** Proposals, reads and messages that may wait for their turn; more are refused as OVERLOADED (messages: dropped). */
  readonly maxQueuedInputs: number;
  /** Proposals of this node that may wait for their outcome. */
  readonly maxPendingProposals: number;
  /** A proposal without an outcome after this long fails as OUTCOME_UNKNOWN. */
  readonly proposalTimeoutMs: number;
  /** A read without a read index after this long fails as NO_LEADER. */
  readonly readTimeoutMs: number;
  readonly logStore: LogStore;
  readonly transport: PeerTransport;
  /**
   * The nodes named in the settings, whether or not they are members. `transport` connects to them at startup. A node
   * without a leader also asks them for the membership, because every member in its own log may have been replaced.
   */
  readonly configuredPeers: readonly NodeId[];
  /** The addresses of `configuredPeers`, passed on to nodes whose settings name only some of the members. */
  readonly configuredAddresses?: ReadonlyMap<NodeId, string>;
  readonly stateMachine: StateMachine<Outcome>;
  /**
   * Enables store identity checks. A node whose store was wiped, restored from a backup or corrupted then stops using
   * it, and rejoins as a learner (FAILURE-MODES 29, 32). If null or absent, stores are not checked.
   */
  readonly identity?: IdentityOptions | null;
  /**
   * Returns a short hash of the current applied state, which is equal on nodes that have applied the same entries.
   * Nodes compare their hashes only if both this and `identity` are set (FAILURE-MODES 34).
   */
  readonly stateHash?: () => string;
  /**
   * Called before a large command is forwarded or appended. Returns a shorter command to use instead, or null. If that
   * is committed, all of `unapplied` are applied before it. They are the larger commands that this node has not applied
   * yet, each the same array in every call.
   */
  readonly withoutRepeats?: (command: Uint8Array, unapplied: readonly Uint8Array[]) => Uint8Array | null;
  /** If null, no checkpoints are taken: the log is never compacted, and a restart replays all of it. */
  readonly checkpoints: CheckpointOptions<Outcome> | null;
  readonly clock: Clock;
  readonly observer: ReplicaObserver;
  /** Serves a `leaderRequest`, only while this node leads; see `askLeader`. */
  readonly onLeaderRequest: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>;
  /**
   * Whether the application is waiting for commits, for example for a watch or a lock. Called often, so it must be
   * cheap. While it returns false, a follower may apply the last entries up to one heartbeat late, which saves two
   * messages per commit. Defaults to always true.
   */
  readonly awaitsCommits?: () => boolean;
  /** Halves the writes of an idle node. For a process that also learns in another way that it has been replaced. */
  readonly halvesIdleChecks?: boolean;
  /**
   * 48 random bits that identify this process. An incarnation is one process of a node, from its start to its exit.
   * Request ids are derived from it, so that a late response to an earlier incarnation matches no request of this one.
   */
  readonly incarnation: number;
};

export type ProposeOptions = {
  /**
   * Returns true while no caller needs the outcome yet. The leader then defers the proposal until the next urgent one,
   * or for a few milliseconds at most, so that the urgent one does not wait behind a separate commit. Order is
   * preserved. Called often, so it must be cheap. By default a proposal is not deferred.
   */
  readonly canWait?: (() => boolean) | undefined;
  /** For a command that combines several: how many it counts as towards `maxPendingProposals`. Default: 1. */
  readonly count?: number;
  /**
   * Called whenever the proposal is about to go to a leader, which appends it only in that term. If it returns false, the
   * proposal fails as NO_LEADER.
   */
  readonly isCurrent?: (() => boolean) | undefined;
};

/**
 * One member of the cluster: the pure Raft core, plus the driver that connects it to a clock, a store and a network.
 */
export interface Replica<Outcome> {
  /**
   * Loads the durable state and joins the cluster. Resolves when the node is listening; it may not have a leader yet.
   */
  start(): Promise<void>;
  /** Stops taking requests, settles what is pending (as OUTCOME_UNKNOWN), closes transport and store. */
  stop(): Promise<void>;
  /**
   * Replicates `command` and gives the outcome of its apply on *this* node. A follower forwards to the leader.
   * The bytes are copied before this returns.
   * @throws ReplicaError
   */
  propose(command: Uint8Array, options?: ProposeOptions): Promise<Outcome>;
  /** Calls `action` at the start of the next turn. What it proposes is appended no later than what is proposed now. */
  atNextTurn(action: () => void): void;
  /**
   * Resolves when this node's applied state contains everything that was acknowledged anywhere before the call
   * (ReadIndex, Raft thesis §6.4). Callers that wait at the same time share one round.
   * With `canWait`, it starts in the next turn that has another cause. An idle follower then sends it with its response to
   * a heartbeat.
   * @throws ReplicaError NO_LEADER, SHUTTING_DOWN
   */
  readBarrier(options?: { readonly canWait?: boolean }): Promise<LogIndex>;
  /**
   * Resolves when a majority has confirmed, after the call, that this node leads. For leader tasks.
   * @throws ReplicaError NO_LEADER when it does not (any more)
   */
  confirmLeadership(): Promise<void>;
  /** Sends `body` to the leader's `onLeaderRequest` (called directly when this node leads). @throws ReplicaError */
  askLeader(body: Uint8Array): Promise<Uint8Array>;
  /** Resolves when `index` is applied here. @throws ReplicaError OUTCOME_UNKNOWN after `timeoutMs` */
  waitForApplied(index: LogIndex, timeoutMs: number): Promise<void>;
  /**
   * Resolves, with the checkpoint's index, once everything applied so far is in a durable checkpoint. Takes one if
   * needed. Only for a node with checkpoints.
   * @param urgency defaults to `now`
   * @throws ReplicaError NO_LEADER, OVERLOADED, SHUTTING_DOWN
   */
  checkpoint(urgency?: CheckpointUrgency): Promise<LogIndex>;
  /** Drops the retained entries up to the latest checkpoint, except those that a leader knows a peer to lack. */
  trimLog(): void;
  /** Bytes of this node's proposals that have no outcome, or of entries that wait for its disk, whichever is more. */
  backlogBytes(): number;
  /**
   * Transfers leadership to `to`, or if null to the most up-to-date voter (Raft thesis §3.10). Resolves with the new
   * leader.
   * @throws ReplicaError NOT_LEADER, TRANSFER_FAILED
   */
  transferLeadership(to: NodeId | null): Promise<NodeId>;
  /**
   * Resolves with the membership after the change, when that is committed and no longer joint.
   * @throws ReplicaError NOT_LEADER, MEMBERSHIP_REFUSED, OUTCOME_UNKNOWN
   */
  changeMembership(change: MembershipChange): Promise<Membership>;
  /**
   * Reports corruption found in the store, for example by a scrub. The node stops participating and fails with
   * `HistoryLostError`, and its next process rejoins as a learner (FAILURE-MODES 29). Only a warning is logged if the
   * node has already stopped participating, or if the quorum depends on it: its memory may then be the only good copy.
   */
  storeFoundCorrupt(error: Error): void;
  status(): ReplicaStatus;
}

/**
 * - `admitting`: the node waits for its peers to confirm its store's identity, and takes no part in Raft.
 * - `rejoining`: it has lost data, and asks the leader to stop relying on its store.
 * - `recovering`: the store failed and is being reloaded. The node sends no Raft messages meanwhile.
 * - `removed`: the node was permanently removed from the cluster.
 */
export type ReplicaPhase =
  | 'starting'
  | 'admitting'
  | 'rejoining'
  | 'running'
  | 'recovering'
  | 'removed'
  | 'stopped'
  | 'failed';

export type ReplicaStatus = RaftStatus & {
  readonly appliedIndex: LogIndex;
  readonly connectedPeers: readonly NodeId[];
  /** The peers that have been connected at some time since this node started. */
  readonly everConnectedPeers: readonly NodeId[];
  /** The latest durable checkpoint; 0 = none. */
  readonly checkpointIndex: LogIndex;
  /** The size of the entries applied after that checkpoint. Optional, so that a program's own status objects compile. */
  readonly checkpointLagBytes?: number;
  readonly phase: ReplicaPhase;
  /** Why the node is rejoining or, in the phase `running`, is still waiting to be a voter again; otherwise null. */
  readonly rejoining: RejoinReason | null;
  /** Why the store is unusable at the moment, safe to expose on status endpoints; null if it works. */
  readonly storeTrouble: string | null;
  /** The state machine is being loaded from a checkpoint or snapshot. */
  readonly isRestoring: boolean;
  /** The node started as an initial member with an unused store. */
  readonly isFounding?: boolean;
};
