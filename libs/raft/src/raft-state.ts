import { Durability } from './log/durability.js';
import type { Role } from './effects.js';
import type { HardState } from './log/hard-state.js';
import type { LogIndex, NodeId, ReadId, Term } from './ids.js';
import { invariant } from './invariant.js';
import type { LogEntry } from './log/log-entry.js';
import type { Progress } from './replication/progress.js';
import type { RaftConfig } from './raft-config.js';
import { RaftLog } from './log/raft-log.js';
import { seededRandom, type RandomSource } from './random-source.js';
import type { LogPosition, SnapshotMeta } from './log/snapshot-meta.js';
import { StepOutput } from './step-output.js';

/** What a node starts from: its hard state and its whole log, as they are on disk. */
export type DurableRaftState = {
  readonly hardState: HardState;
  /** The last compacted entry (the paper's last included index and term); (0, 0) if the log was never compacted. */
  readonly base: LogPosition;
  /** From `base.index` + 1 on. */
  readonly entries: readonly LogEntry[];
  /**
   * The latest checkpoint, which is this node's own snapshot (Raft §7). The driver has already restored the state
   * machine from it, so the entries that it covers are not applied again.
   */
  readonly snapshot: SnapshotMeta | null;
  /**
   * The latest index at which this node is known not to have been a voter, recorded when it joined or rejoined with an
   * empty store. A shorter log may still list the node as a voter, so the node does not campaign until its log reaches
   * this index. Defaults to `base.index`.
   */
  readonly joinedIndex?: LogIndex;
};

/** All that one Raft node knows, in the grouping of the paper's Figure 2. Changed only by the functions of this lib. */
export type RaftState = {
  readonly config: RaftConfig;

  // Persistent state on all servers. A message that depends on it is sent only once it is durable.
  currentTerm: Term;
  votedFor: NodeId | null;
  readonly log: RaftLog;

  // Volatile state on all servers.
  commitIndex: LogIndex;
  /**
   * The highest index known to be committed in the cluster, from `leaderCommit` or, at startup, from the checkpoint and
   * `joinedIndex`. Unlike `commitIndex`, it may be beyond the end of this log. Not in the paper: it keeps a node that
   * rejoined with an empty store from electing a stale leader.
   */
  heardCommitIndex: LogIndex;
  /** The last entry that the driver has reported as applied. */
  lastApplied: LogIndex;
  /** The last entry passed to the driver in an `apply` effect. */
  handedOutIndex: LogIndex;
  /**
   * The latest durable snapshot (Raft §7): a checkpoint that this node took, or a snapshot that it installed from a
   * leader. The log is never compacted past it.
   */
  snapshot: SnapshotMeta | null;
  role: Role;
  leaderId: NodeId | null;

  /** The node was removed from the cluster. It takes no part in Raft until the driver stops it. */
  isRemoved: boolean;

  /** Volatile state on pre-candidates: the nodes that granted a pre-vote in this attempt (FAILURE-MODES 4, 5). */
  readonly preVotesGranted: Set<NodeId>;
  /**
   * The votes for this node in the current term; null unless it has campaigned in it and knows no winner. They outlive
   * the election timeout: a pre-vote changes neither term nor log, so to the paper the node is still a candidate.
   */
  votesGranted: Set<NodeId> | null;

  /** Volatile state on leaders, reinitialised after election; null on all others. */
  leader: LeaderState | null;

  /**
   * Whether this follower asks the leader to announce each new commitIndex at once, instead of with the next append or
   * heartbeat, because a local caller is waiting for a commit. Set by the input `commitNoticesWanted`, and sent in each
   * `appendAccepted`.
   */
  wantsCommitNotices: boolean;

  /** Local reads forwarded to the leader and not yet answered, in the order of their deadlines. */
  readonly forwardedReads: Map<ReadId, { readonly deadlineMs: number; readonly sentCount: number }>;

  // Time, as of the current step.
  nowMs: number;
  electionDeadlineMs: number;
  /** The leader of this term, once it is heard and until its connection closes. Unlike `leaderId`, it outlasts a timeout. */
  heardLeaderId: NodeId | null;
  /** When this node last heard from it. */
  leaderHeardAtMs: number;
  /** The first progress of a message from it since its last whole one; Infinity if there was none. */
  transferringSinceMs: number;
  /** How many more election attempts use the short timeout; see `scheduleFastElection`. */
  fastElectionsLeft: number;
  /** When this node last yielded to another candidate, by voting for it or by abandoning its own pre-vote. */
  yieldedAtMs: number;
  /** Until then, or until it knows the winner, a node that has voted supports no further election. */
  votesDueMs: number;
  /** The earliest time at which this node may step down again because of a stalled disk (FAILURE-MODES 30). */
  nextStallStepDownMs: number;
  /**
   * When this node last stepped down while a peer was catching up from a snapshot. For a while afterwards, compaction
   * keeps extra entries, so that the peer does not need another snapshot if this node is re-elected.
   */
  catchUpInterruptedAtMs: number;

  readonly random: RandomSource;
  readonly durability: Durability;
  readonly output: StepOutput;
};

export type LeaderState = {
  /**
   * nextIndex[], matchIndex[] and flow control. A peer is added when the membership that adds it is appended, and
   * deleted when the membership that removes it is committed.
   */
  readonly progress: Map<NodeId, Progress>;
  /** The latest membership needs no more work: it is committed and not joint, and removed peers were notified. */
  isMembershipSettled: boolean;
  /** This leader's no-op. Once it is committed, so is everything before (Raft §5.4.2), and reads may be answered. */
  readonly firstIndexOfTerm: LogIndex;
  /**
   * A counter that every append carries and every response echoes, so that the leader can tell whether a response is to
   * an append sent after some event. The leader increments it at two events:
   * - A read round starts. Only later appends can confirm that it still leads (Raft thesis §6.4).
   * - A peer rejoins with an empty store. Responses to earlier appends may describe the old store and are ignored; see
   *   `handlePeerStoreReplaced`.
   */
  confirmRound: number;
  /** Reads that wait for the next round. */
  waitingReads: Reader[];
  readRound: ReadRound | null;
  /** The rounds of a sole voter that still wait for its store while a later one has begun, oldest first. */
  readonly earlierRounds: ReadRound[];
  /** The leadership transfer in progress. Proposals are refused meanwhile. */
  transfer: LeadershipTransfer | null;
  /** The earliest time at which a heartbeat may be due. */
  heartbeatDueMs: number;
  /** When the leader next checks that a majority is responding. */
  quorumCheckDueMs: number;
};

/** Ends when the leader steps down, or at its deadline (Raft thesis §3.10, FAILURE-MODES 14). */
export type LeadershipTransfer = {
  readonly to: NodeId;
  readonly deadlineMs: number;
  /** When to try another voter; Infinity if the target is fixed. */
  readonly retargetAtMs: number;
};

/** A request for a read index, from a follower or (`from` is null) from this node. */
export type Reader = { readonly readId: ReadId; readonly from: NodeId | null };

/** One round of heartbeats that confirms leadership for a batch of reads (Raft thesis §6.4). */
export type ReadRound = {
  readonly round: number;
  readonly readIndex: LogIndex;
  readonly readers: readonly Reader[];
  /** The voters that were asked to confirm it. */
  readonly asked: Set<NodeId>;
  /** When the remaining voters are asked too. */
  askRestAtMs: number;
  /** The store's confirmation, which only a leader that is a quorum by itself requests. */
  claim: 'unchecked' | 'requested' | 'confirmed';
};

/** A follower that knows no leader. @throws InvariantViolation when the durable state contradicts itself */
export function createRaftState(config: RaftConfig, durable: DurableRaftState, nowMs: number): RaftState {
  const { base, snapshot, joinedIndex = base.index } = durable;
  const log = new RaftLog(base, snapshot?.membership ?? config.initialMembership, durable.entries);
  const appliedIndex = snapshot?.index ?? base.index;
  invariant(base.index <= (snapshot?.index ?? 0), 'the log was compacted beyond the checkpoint');
  invariant(appliedIndex <= log.lastIndex, 'the checkpoint is beyond the end of the log');
  const { currentTerm, votedFor } = durable.hardState;
  invariant(currentTerm >= log.lastTerm, 'the log holds entries of a term that the node has never seen');
  return {
    config,
    currentTerm,
    votedFor,
    log,
    // commitIndex is volatile: the node relearns it from the leader, and applies the entries after the checkpoint
    // again.
    commitIndex: appliedIndex,
    heardCommitIndex: joinedIndex > appliedIndex ? joinedIndex : appliedIndex,
    lastApplied: appliedIndex,
    handedOutIndex: appliedIndex,
    snapshot,
    role: 'follower',
    leaderId: null,
    isRemoved: false,
    preVotesGranted: new Set(),
    votesGranted: null,
    leader: null,
    wantsCommitNotices: true,
    forwardedReads: new Map(),
    nowMs,
    electionDeadlineMs: Infinity,
    heardLeaderId: null,
    leaderHeardAtMs: -Infinity,
    transferringSinceMs: Infinity,
    fastElectionsLeft: 0,
    yieldedAtMs: -Infinity,
    votesDueMs: -Infinity,
    nextStallStepDownMs: -Infinity,
    catchUpInterruptedAtMs: -Infinity,
    random: seededRandom(config.seed, config.nodeId),
    durability: new Durability(log.lastIndex),
    output: new StepOutput(),
  };
}
