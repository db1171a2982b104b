import { sendNewEntriesToAll } from '../replication/append-sender.js';
import { hasApplyBacklog } from './apply-backlog.js';
import { isDiskStalled, writeDelayMs } from './disk-stall.js';
import { hasLiveLeader, resetElectionTimer, resetElectionTimerForAttempt, yieldElection } from './election-timer.js';
import { logIndex, term, type NodeId } from '../ids.js';
import type { LogEntry } from '../log/log-entry.js';
import type { RaftMessage } from '../messages.js';
import { hasQuorum, isVoter, otherVoters } from '../membership/quorum.js';
import type { RaftState } from '../raft-state.js';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate, forgetLeader } from './roles.js';

type VoteRequest = Extract<RaftMessage, { readonly type: 'voteRequest' }>;
type VoteResponse = Extract<RaftMessage, { readonly type: 'voteResponse' }>;
type PreVoteRequest = Extract<RaftMessage, { readonly type: 'preVoteRequest' }>;
type PreVoteResponse = Extract<RaftMessage, { readonly type: 'preVoteResponse' }>;

/** Another voter may have to finish a write before it can write its vote. */
const WRITES_PER_VOTE = 2;

/** No leader was heard for an election timeout, or the last election had no winner (Raft §5.2). */
export function handleElectionTimeout(state: RaftState): void {
  // A new term would need a new write, so stores that are slower than the timeout would never elect a leader.
  if (isVoteInFlight(state)) {
    forgetLeader(state);
    return resetElectionTimerForAttempt(state);
  }
  const canCampaign = mayCampaign(state);
  if (canCampaign && !isDiskStalled(state) && !hasApplyBacklog(state)) {
    startPreVote(state);
    return;
  }
  // This node cannot campaign. It still forgets the silent leader, so that forwarded reads fail instead of waiting.
  forgetLeader(state);
  resetElectionTimer(state);
  // The node may have been removed, which would explain the silence. A leader responds to a removed node's pre-vote
  // request with a `removedNotice`. Grants are ignored, because this node is not a pre-candidate.
  if (!canCampaign) sendToOtherVoters(state, preVoteRequest(state));
}

/**
 * Grants a pre-vote if this node has no live leader and could vote for the sender in the requested term. No term or
 * vote is recorded (Raft thesis §9.6).
 *
 * Beyond the thesis: if two pre-candidates ask each other at once, as the followers of a failed leader do, the one with
 * the greater id withdraws.
 */
export function handlePreVoteRequest(state: RaftState, from: NodeId, request: PreVoteRequest): void {
  // The leader has stepped down. Waiting for its heartbeats would only delay the election.
  if (from === state.heardLeaderId && request.term > state.currentTerm) {
    state.heardLeaderId = null;
    forgetLeader(state);
  }
  // A new term would depose the leader that the votes in flight are about to elect.
  const voteGranted =
    !isVoteInFlight(state) &&
    !hasLiveLeader(state) &&
    request.term > state.currentTerm &&
    isCandidateUpToDate(state, request);
  const response = {
    type: 'preVoteResponse',
    term: state.currentTerm,
    requestTerm: request.term,
    voteGranted,
  } as const;
  state.output.send(from, response, state.durability.hardStateWrite);
  if (!voteGranted || state.role !== 'preCandidate' || from > state.config.nodeId) return;
  // A learner sends the request only to find out whether it was removed. It will not campaign.
  if (!isVoter(state.log.membership, from)) return;
  // Otherwise both nodes would become candidates and split the vote.
  becomeFollower(state, null);
  yieldElection(state);
}

export function handlePreVoteResponse(state: RaftState, from: NodeId, response: PreVoteResponse): void {
  if (state.role !== 'preCandidate' || response.requestTerm !== state.currentTerm + 1) return;
  if (!response.voteGranted) return;
  state.preVotesGranted.add(from);
  if (hasWon(state, state.preVotesGranted)) startElection(state, { leadershipTransfer: false });
}

/** Whether a vote request is to be ignored, its term included, because a live leader is known (Raft thesis §4.2.3). */
export function shouldIgnoreVoteRequest(state: RaftState, request: VoteRequest): boolean {
  return hasLiveLeader(state) && !request.leadershipTransfer;
}

/**
 * RequestVote at the receiver (Raft Figure 2). Grants one vote per term, first come first served (Raft §5.2), and only
 * to a candidate whose log is at least as up to date (§5.4.1). The response is sent once the vote is durable.
 *
 * Membership is not checked (Raft thesis §4.1, FAILURE-MODES 18). The candidate may have a newer membership than this
 * node, in which the candidate is a member, or in which this node is no longer a learner.
 *
 * The caller has checked `shouldIgnoreVoteRequest` and adopted the request's term if it is higher.
 */
export function handleVoteRequest(state: RaftState, from: NodeId, request: VoteRequest): void {
  const voteGranted =
    request.term === state.currentTerm &&
    (state.votedFor === null || state.votedFor === from) &&
    isCandidateUpToDate(state, request);
  if (voteGranted) {
    if (state.votedFor === null) state.durability.noteHardState();
    state.votedFor = from;
    // A pre-candidate abandons its own attempt in favour of the candidate that it voted for.
    becomeFollower(state, state.leaderId);
    resetElectionTimer(state);
    yieldElection(state);
  }
  const response = { type: 'voteResponse', term: state.currentTerm, voteGranted } as const;
  state.output.send(from, response, state.durability.hardStateWrite);
}

/**
 * Whether the candidate's log is at least as up to date as this node's (Raft §5.4.1), and reaches every index known to
 * be committed.
 *
 * The second check is not in the paper, where it follows from the first. A node that rejoined with an empty store has
 * lost entries that it once acknowledged. Without the check, it could help elect a candidate that still uses an old
 * membership and has never heard of the current one.
 */
function isCandidateUpToDate({ log, heardCommitIndex }: RaftState, candidate: VoteRequest | PreVoteRequest): boolean {
  return candidate.lastLogIndex >= heardCommitIndex && log.isNoNewerThan(candidate);
}

/** A vote counts even after the election has timed out, because the voter's store may be slow. */
export function handleVoteResponse(state: RaftState, from: NodeId, response: VoteResponse): void {
  if (state.votesGranted === null || response.term !== state.currentTerm || !response.voteGranted) return;
  state.votesGranted.add(from);
  if (hasWon(state, state.votesGranted)) startLeading(state);
}

/** This node's term and vote have become durable. If it has voted, the other voters get as much time to do so. */
export function awaitOtherVotes(state: RaftState): void {
  if (state.votedFor === null || state.leaderId !== null) return;
  state.votesDueMs = state.nowMs + WRITES_PER_VOTE * writeDelayMs(state);
}

/** A candidate's vote for itself counts once it is on its own disk (FAILURE-MODES 2, 6). */
export function countOwnVoteIfDurable(state: RaftState): void {
  const { nodeId } = state.config;
  if (state.votesGranted === null || state.votesGranted.has(nodeId)) return;
  if (state.durability.hardStateWrite !== null) return;
  state.votesGranted.add(nodeId);
  if (hasWon(state, state.votesGranted)) startLeading(state);
}

/**
 * Whether this node may start an election. A voter may. So may a demoted or removed voter, until it knows that the
 * membership change is committed: it may be one of the few nodes with that entry, and the cluster may need it as leader
 * (Raft thesis §4.2.2). Its own vote does not count then.
 *
 * A node that knows its log lacks committed entries does not campaign. No voter that has those entries would vote for
 * it, and they may include its own demotion. For example, a node that rejoined with an empty store may have replayed
 * only an old part of the log in which it was the sole voter, and would elect itself.
 */
function mayCampaign({ log, commitIndex, heardCommitIndex, config }: RaftState): boolean {
  if (log.lastIndex < heardCommitIndex) return false;
  for (const { index, membership } of log.membershipHistory.toReversed()) {
    if (isVoter(membership, config.nodeId)) return true;
    if (index <= commitIndex) return false;
  }
  return false;
}

/** Whether the election of this term may only be waiting for stores: this node's, or others that are as slow. */
function isVoteInFlight({ durability, nowMs, votesDueMs }: RaftState): boolean {
  return durability.hardStateWrite !== null || nowMs < votesDueMs;
}

function startPreVote(state: RaftState): void {
  becomePreCandidate(state);
  resetElectionTimerForAttempt(state);
  if (state.fastElectionsLeft > 0) state.fastElectionsLeft -= 1;
  sendToOtherVoters(state, preVoteRequest(state));
  if (hasWon(state, state.preVotesGranted)) startElection(state, { leadershipTransfer: false });
}

function preVoteRequest({ currentTerm, log }: RaftState): PreVoteRequest {
  return {
    type: 'preVoteRequest',
    term: term(currentTerm + 1),
    lastLogIndex: log.lastIndex,
    lastLogTerm: log.lastTerm,
  };
}

/**
 * Becomes a candidate and requests votes (Raft §5.2).
 * @param leadershipTransfer the leader asked for this election, so voters handle the request despite a live leader
 */
export function startElection(
  state: RaftState,
  { leadershipTransfer }: { readonly leadershipTransfer: boolean },
): void {
  becomeCandidate(state);
  resetElectionTimerForAttempt(state);
  const request = {
    type: 'voteRequest',
    term: state.currentTerm,
    lastLogIndex: state.log.lastIndex,
    lastLogTerm: state.log.lastTerm,
    leadershipTransfer,
  } as const;
  sendToOtherVoters(state, request);
}

/**
 * Becomes leader and appends a no-op, so that it can commit and serve reads without waiting for a proposal (Raft §8).
 */
function startLeading(state: RaftState): void {
  const index = logIndex(state.log.lastIndex + 1);
  const noop: LogEntry = { type: 'noop', index, term: state.currentTerm };
  const leader = becomeLeader(state, index);
  state.log.append([noop]);
  state.durability.noteAppended(index);
  sendNewEntriesToAll(state, leader);
}

function hasWon(state: RaftState, granted: ReadonlySet<NodeId>): boolean {
  return !isDiskStalled(state) && hasQuorum(state.log.membership, (voter) => granted.has(voter));
}

function sendToOtherVoters(state: RaftState, request: PreVoteRequest | VoteRequest): void {
  for (const voter of otherVoters(state.log.membership, state.config.nodeId)) {
    state.output.send(voter, request, state.durability.hardStateWrite);
  }
}
