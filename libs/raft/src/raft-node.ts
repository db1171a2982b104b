import { sendHeartbeats } from './replication/append-sender.js';
import { advanceLeaderCommit, announceCommit, handOutCommitted } from './replication/commit.js';
import { handleCheckpointed, handleTrimLog } from './snapshots/compaction.js';
import { diskStallDeadlineMs, stepDownIfDiskStalled } from './election/disk-stall.js';
import { awaitOtherVotes, countOwnVoteIfDurable, handleElectionTimeout } from './election/election.js';
import { resetElectionTimer } from './election/election-timer.js';
import type { Effect } from './effects.js';
import type { LogIndex, PersistId } from './ids.js';
import type { Input } from './inputs.js';
import { assertNever } from './invariant.js';
import { expireTransfer, handleTransferLeadership, retargetTransfer } from './election/leadership-transfer.js';
import { handleChangeMembership, settleMembership } from './membership/membership-change.js';
import { handleMessage } from './message-dispatch.js';
import { handlePeerDown, handlePeerTransferring, handlePeerUp } from './election/peer-connection.js';
import { handlePropose } from './replication/proposals.js';
import { isVoter, otherVoters } from './membership/quorum.js';
import { checkQuorum } from './election/quorum-check.js';
import type { RaftConfig } from './raft-config.js';
import { createRaftState, type DurableRaftState, type RaftState } from './raft-state.js';
import type { RaftStatus } from './raft-status.js';
import {
  askRestIfDue,
  forwardedReadsDeadlineMs,
  expireForwardedReads,
  handleClaimConfirmed,
  handleRead,
} from './reads.js';
import { handlePeerStoreReplaced } from './replication/peer-store.js';
import { handleSnapshotReceived } from './snapshots/snapshot-install.js';
import { handleSnapshotTransferBegun, handleSnapshotTransferEnded } from './snapshots/snapshot-sending.js';
import { statusOf } from './status.js';

/**
 * One member of a Raft cluster, as a pure state machine without clock, disk or network. Its caller, the driver
 * (`libs/replica`), passes each event to `step` and carries out the effects that it returns.
 *
 * "Raft §n" in comments cites the extended version of "In Search of an Understandable Consensus Algorithm" (Ongaro and
 * Ousterhout, 2014). "Raft thesis §n" cites "Consensus: Bridging Theory and Practice" (Ongaro, 2014). "FAILURE-MODES n"
 * cites a row of docs/internals/failure-modes.md.
 *
 * Terms that differ from the paper's:
 * - membership: a configuration (Raft §6).
 * - voter, learner: a voting and a non-voting member.
 * - store: a node's stable storage.
 * - hard state: currentTerm and votedFor.
 * - checkpoint: a snapshot that a node takes of its own state (Raft §7). When a leader sends its checkpoint to a peer,
 *   it is called a snapshot.
 * - base: the last entry that was compacted out of the log.
 *
 * @example
 * const node = new RaftNode(config, { hardState, base, entries, snapshot }, clock.nowMs());
 * for (const effect of node.step({ type: 'tick' }, clock.nowMs())) run(effect);
 */
export class RaftNode {
  private readonly state: RaftState;

  /**
   * Starts as a follower that knows no leader (Raft §5.2).
   * @param durable everything that was persisted before
   * @throws InvariantViolation when `durable` contradicts itself
   */
  constructor(config: RaftConfig, durable: DurableRaftState, nowMs: number) {
    this.state = createRaftState(config, durable, nowMs);
    resetElectionTimer(this.state);
    const { membership } = this.state.log;
    const isAlone = isVoter(membership, config.nodeId) && otherVoters(membership, config.nodeId).length === 0;
    // A sole voter campaigns at once: there is no other leader to disrupt.
    if (isAlone) this.state.electionDeadlineMs = nowMs;
  }

  /**
   * Handles one input and gives its effects, to be run in order. The step's single write (`persist` or
   * `installSnapshot`), if any, comes first, then a `roleChanged`, then the rest.
   * @param nowMs monotonic; an earlier time than in the last step counts as that one
   * @throws InvariantViolation for a bug here, in the driver, or in a peer: the node must stop
   */
  step(input: Input, nowMs: number): Effect[] {
    const { state } = this;
    const { role, currentTerm, leaderId } = state;
    if (nowMs > state.nowMs) state.nowMs = nowMs;
    this.handle(input);
    const effects = state.output.take();
    if (state.role !== role || state.currentTerm !== currentTerm || state.leaderId !== leaderId) {
      effects.unshift({ type: 'roleChanged', role: state.role, term: state.currentTerm, leaderId: state.leaderId });
    }
    const write = state.durability.takeWrite(state, state.log, state.nowMs);
    if (write !== null) effects.unshift(write);
    return effects;
  }

  /** When a `tick` is due, by the clock of `step`; it may be in the past. Infinity when nothing waits for time. */
  nextDeadlineMs(): number {
    const { leader, electionDeadlineMs } = this.state;
    if (leader !== null) {
      const { heartbeatDueMs, quorumCheckDueMs, readRound, transfer } = leader;
      const stallDueMs = diskStallDeadlineMs(this.state);
      const askDueMs = readRound?.askRestAtMs ?? Infinity;
      const transferDueMs = transfer === null ? Infinity : Math.min(transfer.deadlineMs, transfer.retargetAtMs);
      return Math.min(heartbeatDueMs, quorumCheckDueMs, stallDueMs, askDueMs, transferDueMs);
    }
    return Math.min(electionDeadlineMs, forwardedReadsDeadlineMs(this.state));
  }

  status(): RaftStatus {
    return statusOf(this.state);
  }

  private handle(input: Input): void {
    const { state } = this;
    if (state.isRemoved && isIgnoredWhenRemoved(input)) return undefined;
    switch (input.type) {
      case 'tick':
        return this.tick();
      case 'message':
        return handleMessage(state, input.from, input.message);
      case 'propose':
        return handlePropose(state, input.proposals);
      case 'persisted':
        return this.persisted(input.persistId);
      case 'storeChecked':
        return state.durability.noteOtherWrite(input.durationMs, state.nowMs);
      case 'applied':
        return this.applied(input.index);
      case 'read':
        return handleRead(state, input.readId, input.mayOverlap === true);
      case 'claimConfirmed':
        return handleClaimConfirmed(state, input);
      case 'commitNoticesWanted':
        state.wantsCommitNotices = input.wanted;
        return undefined;
      case 'peerDown':
        return handlePeerDown(state, input.peer);
      case 'peerUp':
        return handlePeerUp(state, input.peer);
      case 'peerTransferring':
        return handlePeerTransferring(state, input.peer, input.isOutgoing === true);
      case 'checkpointed':
        return handleCheckpointed(state, input);
      case 'trimLog':
        return handleTrimLog(state);
      case 'snapshotReceived':
        return handleSnapshotReceived(state, input);
      case 'peerStoreReplaced':
        return handlePeerStoreReplaced(state, input.peer);
      case 'snapshotTransferBegun':
        return handleSnapshotTransferBegun(state, input);
      case 'snapshotTransferEnded':
        return handleSnapshotTransferEnded(state, input);
      case 'changeMembership':
        return handleChangeMembership(state, input);
      case 'transferLeadership':
        return handleTransferLeadership(state, input.to);
      default:
        return assertNever(input);
    }
  }

  private tick(): void {
    const { state } = this;
    if (state.leader !== null) checkQuorum(state, state.leader);
    if (state.leader !== null) stepDownIfDiskStalled(state);
    if (state.leader !== null) expireTransfer(state, state.leader);
    if (state.leader !== null) {
      retargetTransfer(state, state.leader);
      askRestIfDue(state, state.leader);
      sendHeartbeats(state, state.leader);
      return;
    }
    expireForwardedReads(state);
    if (state.nowMs >= state.electionDeadlineMs) handleElectionTimeout(state);
  }

  private persisted(persistId: PersistId): void {
    const { state } = this;
    const { hardStateWrite } = state.durability;
    state.durability.completed(persistId, state.nowMs);
    if (hardStateWrite !== state.durability.hardStateWrite) awaitOtherVotes(state);
    handOutCommitted(state);
    countOwnVoteIfDurable(state);
    const { leader } = state;
    if (leader === null || !advanceLeaderCommit(state, leader)) return;
    announceCommit(state, leader);
    settleMembership(state, leader);
  }

  private applied(index: LogIndex): void {
    if (index > this.state.lastApplied) this.state.lastApplied = index;
  }
}

/** A removed node still responds to local callers, but ignores its peers and timers (FAILURE-MODES 15). */
function isIgnoredWhenRemoved({ type }: Input): boolean {
  return type === 'tick' || type === 'message' || type === 'snapshotReceived';
}
