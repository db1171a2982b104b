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
  if (leader.quorumCheckDueMs > state.nowMs) return setDoubt(state, leader, false);
  const { sinceMs, untilMs } = leader.inflow;
  const lastMs = leader.quorumCheckDueMs + (untilMs >= heardAtMs ? extraPatienceMs(state, untilMs, sinceMs) : 0);
  if (lastMs > state.nowMs) {
    leader.quorumCheckDueMs = Math.min(lastMs, state.nowMs + state.config.heartbeatIntervalMs);
    return setDoubt(state, leader, true);
  }
  state.output.add({ type: 'steppedDown', awaited: 'majority' });
  becomeFollower(state, null);
}

/**
 * Not in the thesis. A large message may fill the leader's own link, which then drops the responses of followers that
 * still hear it. The leader cannot tell that from a partition, so it waits longer, and reports that it is in doubt.
 */
export function handleSlowInflow({ leader, nowMs }: RaftState, forMs: number): void {
  if (leader === null) return;
  const { sinceMs, untilMs } = leader.inflow;
  // Of several messages at once, the oldest counts.
  const startMs = nowMs - forMs;
  leader.inflow = { sinceMs: startMs <= untilMs ? Math.min(sinceMs, startMs) : startMs, untilMs: nowMs };
}

function setDoubt(state: RaftState, leader: LeaderState, isInDoubt: boolean): void {
  if (leader.isInDoubt !== isInDoubt) state.output.add({ type: 'doubtChanged', isInDoubt });
  leader.isInDoubt = isInDoubt;
}
