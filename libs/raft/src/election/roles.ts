import type { Role } from '../effects.js';
import { resetElectionTimer } from './election-timer.js';
import { logIndex, term, type LogIndex, type NodeId, type Term } from '../ids.js';
import { invariant } from '../invariant.js';
import { Progress } from '../replication/progress.js';
import { otherMembers } from '../membership/quorum.js';
import type { LeaderState, RaftState } from '../raft-state.js';
import { failForwardedReads, failLeaderReads } from '../reads.js';

/*
 * Role transitions (Raft Figure 4). Role, term and known leader change only here. The caller sends the messages and
 * appends the entries that follow from a transition.
 */

/** Adopts a higher term and becomes a follower, from any role (Raft §5.1). The vote of the old term is cleared. */
export function adoptTerm(state: RaftState, newTerm: Term): void {
  invariant(newTerm > state.currentTerm, 'the term must increase');
  state.currentTerm = newTerm;
  state.votesGranted = null;
  state.votedFor = null;
  state.heardLeaderId = null;
  state.durability.noteHardState();
  becomeFollower(state, null);
}

/** Becomes a follower in the current term. `votedFor` is kept, or the node could vote twice in it (FAILURE-MODES 3). */
export function becomeFollower(state: RaftState, leaderId: NodeId | null): void {
  leaveRole(state, 'follower');
  setLeader(state, leaderId);
}

/** Enters the pre-vote phase, which changes neither term nor vote (Raft thesis §9.6). */
export function becomePreCandidate(state: RaftState): void {
  leaveRole(state, 'preCandidate');
  setLeader(state, null);
  state.preVotesGranted.add(state.config.nodeId);
}

/** Increments the term and votes for itself (Raft §5.2). The vote counts when it is durable, not before. */
export function becomeCandidate(state: RaftState): void {
  leaveRole(state, 'candidate');
  setLeader(state, null);
  state.heardLeaderId = null;
  state.votesGranted = new Set();
  state.currentTerm = term(state.currentTerm + 1);
  state.votedFor = state.config.nodeId;
  state.durability.noteHardState();
}

/** @param firstIndexOfTerm where the no-op of this leader will be */
export function becomeLeader(state: RaftState, firstIndexOfTerm: LogIndex): LeaderState {
  invariant(state.votesGranted !== null, 'only a candidate can win an election');
  leaveRole(state, 'leader');
  setLeader(state, state.config.nodeId);
  state.fastElectionsLeft = 0;
  const { config, nowMs } = state;
  const peers = otherMembers(state.log.membership, config.nodeId);
  state.leader = {
    progress: new Map(peers.map((peer) => [peer, newProgress(state, peer)])),
    isMembershipSettled: false,
    firstIndexOfTerm,
    confirmRound: 0,
    waitingReads: [],
    readRound: null,
    earlierRounds: [],
    transfer: null,
    heartbeatDueMs: nowMs + config.heartbeatIntervalMs,
    quorumCheckDueMs: nowMs + config.electionTimeoutMs,
  };
  return state.leader;
}

/** Initial progress of a peer: nextIndex starts just after the leader's last entry (Raft §5.3). */
export function newProgress({ config, log, nowMs }: RaftState, peer: NodeId, firstValidRound = 0): Progress {
  const limits = { maxAppends: config.maxInFlightAppends, maxBytes: config.maxInFlightBytes };
  return new Progress(peer, { nextIndex: logIndex(log.lastIndex + 1), nowMs, limits, firstValidRound });
}

/** This node was removed from the cluster. It stays silent until the driver stops it. */
export function becomeRemoved(state: RaftState): void {
  state.isRemoved = true;
  state.heardLeaderId = null;
  state.votesGranted = null;
  becomeFollower(state, null);
  state.electionDeadlineMs = Infinity;
  state.output.add({ type: 'removed' });
}

/** The connection to the leader closed, or it has been silent for too long. */
export function forgetLeader(state: RaftState): void {
  setLeader(state, null);
}

function leaveRole(state: RaftState, next: Role): void {
  state.role = next;
  state.preVotesGranted.clear();
  const { leader } = state;
  if (leader === null) return;
  state.leader = null;
  if ([...leader.progress.values()].some(({ snapshotCount }) => snapshotCount > 0))
    state.catchUpInterruptedAtMs = state.nowMs;
  failLeaderReads(state, leader);
  resetElectionTimer(state);
}

function setLeader(state: RaftState, leaderId: NodeId | null): void {
  if (state.leaderId === leaderId) return;
  if (leaderId !== null) {
    state.votesGranted = null;
    state.votesDueMs = -Infinity;
  }
  state.leaderId = leaderId;
  failForwardedReads(state);
}
