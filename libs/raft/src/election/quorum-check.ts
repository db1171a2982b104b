import { quorumValue } from '../membership/quorum.js';
import type { LeaderState, RaftState } from '../raft-state.js';
import { extraPatienceMs } from './patience.js';
import { becomeFollower } from './roles.js';

/**
 * CheckQuorum (Raft thesis §6.2): a leader steps down if no majority has responded for an election timeout. Its
 * heartbeats would otherwise keep the followers that it still reaches from electing another leader (FAILURE-MODES 12,
 * 13).
 */
export function checkQuorum(state: RaftState, leader: LeaderState): void {
  if (state.nowMs < leader.quorumCheckDueMs) return;
  const heardAtMs = quorumValue(state.log.membership, (voter) => {
    if (voter === state.config.nodeId) return state.nowMs;
    const progress = leader.progress.get(voter);
    if (progress === undefined) return -Infinity;
    const extraMs = extraPatienceMs(state, progress.heardAtMs, progress.transferringSinceMs);
    // Never beyond now, because the next response ends the extra time.
    return Math.min(state.nowMs, progress.heardAtMs + extraMs);
  });
  // The deadline is recomputed only when it expires, not on every response.
  leader.quorumCheckDueMs = heardAtMs + state.config.electionTimeoutMs;
  if (leader.quorumCheckDueMs > state.nowMs) return;
  state.output.add({ type: 'steppedDown', awaited: 'majority' });
  becomeFollower(state, null);
}
