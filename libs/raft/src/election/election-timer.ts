import type { RaftState } from '../raft-state.js';
import { extraPatienceMs } from './patience.js';

/** Election attempts with a short timeout after a connection closes or opens. Then the normal timeout applies again. */
export const MAX_FAST_ELECTIONS = 4;

/** A real election is given this many times as long as a pre-vote, because votes must be written to disk. */
const CANDIDATE_WAIT_FACTOR = 2;

/**
 * Draws a new election timeout from [T, 2T], where T is `electionTimeoutMs` (Raft §5.2). A follower resets its timer
 * when it hears from the current leader, grants a vote or starts an election, but not when it refuses a vote
 * (FAILURE-MODES 11).
 */
export function resetElectionTimer(state: RaftState): void {
  state.electionDeadlineMs = state.nowMs + drawElectionTimeoutMs(state);
}

/**
 * Schedules a pre-vote now instead of after the election timeout; not in the paper. Used when there is probably no
 * leader: its connection closed, or none is known yet. A peer that has not noticed yet refuses, and starts its own
 * pre-vote when it does notice. `handlePreVoteRequest` breaks the tie if two nodes start at once.
 */
export function scheduleFastElection(state: RaftState): void {
  state.fastElectionsLeft = MAX_FAST_ELECTIONS;
  state.electionDeadlineMs = Math.min(state.electionDeadlineMs, Math.max(state.nowMs, yieldUntilMs(state)));
}

/** Gives another candidate time to finish its election. Campaigning sooner could split the vote. */
export function yieldElection(state: RaftState): void {
  state.yieldedAtMs = state.nowMs;
  state.electionDeadlineMs = Math.max(state.electionDeadlineMs, yieldUntilMs(state));
}

function yieldUntilMs({ yieldedAtMs, config }: RaftState): number {
  return yieldedAtMs + CANDIDATE_WAIT_FACTOR * config.fastElectionRetryMs;
}

/**
 * Sets the timeout of the pre-vote or election that starts now. A fast attempt can fail because the other followers
 * noticed the leader's failure a moment later and refused, or started at the same time and split the vote. It is
 * therefore retried soon, with a delay that doubles each time until the normal timeout applies.
 */
export function resetElectionTimerForAttempt(state: RaftState): void {
  resetElectionTimer(state);
  if (state.fastElectionsLeft === 0) return;
  const attempt = MAX_FAST_ELECTIONS - state.fastElectionsLeft;
  const waitFactor = state.role === 'candidate' ? CANDIDATE_WAIT_FACTOR : 1;
  const shortestMs = Math.max(state.config.fastElectionRetryMs, 1) * waitFactor * 2 ** attempt;
  const dueMs = state.nowMs + shortestMs * (1 + state.random());
  state.electionDeadlineMs = Math.min(state.electionDeadlineMs, dueMs);
}

/**
 * Whether this node has heard from a leader within the minimum election timeout. If so, it grants no pre-vote, and no
 * vote except in a leadership transfer (leader stickiness, Raft thesis §4.2.3). Always true on a leader: `checkQuorum`
 * deposes one that has lost its quorum.
 */
export function hasLiveLeader(state: RaftState): boolean {
  if (state.leader !== null) return true;
  const { leaderId, leaderHeardAtMs, transferringSinceMs, config } = state;
  const extraMs = extraPatienceMs(state, leaderHeardAtMs, transferringSinceMs);
  return leaderId !== null && state.nowMs < leaderHeardAtMs + config.electionTimeoutMs + extraMs;
}

function drawElectionTimeoutMs(state: RaftState): number {
  const { electionTimeoutMs } = state.config;
  return electionTimeoutMs + state.random() * electionTimeoutMs;
}
