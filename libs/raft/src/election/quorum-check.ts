import { quorumValue } from '../membership/quorum.js';
import type { LeaderState, RaftState } from '../raft-state.js';
import type { Progress } from '../replication/progress.js';
import { noteSilence, silenceDeadlineMs } from './patience.js';
import { becomeFollower } from './roles.js';

/**
 * CheckQuorum (Raft thesis §6.2): a leader steps down if no majority has responded for an election timeout. Its
 * heartbeats would otherwise keep the followers that it still reaches from electing another leader (FAILURE-MODES 12,
 * 13).
 */
export function checkQuorum(state: RaftState, leader: LeaderState): void {
  if (state.nowMs < leader.quorumCheckDueMs) return;
  const heardAtMs = quorumValue(state.log.membership, (voter) =>
    voter === state.config.nodeId ? state.nowMs : (leader.progress.get(voter)?.heardAtMs ?? -Infinity),
  );
  // The deadline is recomputed only when it expires, not on every response.
  leader.quorumCheckDueMs = silenceDeadlineMs(state, heardAtMs);
  if (leader.quorumCheckDueMs > state.nowMs) return;
  // If the links have only stalled, this node may be elected again, and would step down at every stall.
  noteSilence(state, heardAtMs);
  becomeFollower(state, null);
}

export function notePeerResponded(state: RaftState, progress: Progress): void {
  // A peer that is probed may have been away, which says nothing about its link.
  if (progress.state !== 'probe') noteSilence(state, progress.heardAtMs);
  progress.respondedAtMs = state.nowMs;
  progress.heardAtMs = state.nowMs;
}

/** The responses that wait behind the transfer are late, however steady it is so far. */
export function notePeerTransferring(state: RaftState, progress: Progress): void {
  noteSilence(state, progress.respondedAtMs);
  progress.heardAtMs = state.nowMs;
}
