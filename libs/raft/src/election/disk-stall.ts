import type { RaftState } from '../raft-state.js';
import { becomeFollower } from './roles.js';

/*
 * Not in the paper, where a node either works or has stopped. A leader whose disk hangs can still send heartbeats, so
 * its followers would never replace it, although it can no longer persist or apply entries (FAILURE-MODES 30). The
 * leader steps down, and does not campaign until its disk recovers.
 */

/** Minimum interval between two step-downs of one node. If every disk is this slow, changing leaders does not help. */
const ELECTION_TIMEOUTS_BETWEEN_STALLS = 10;

/** Whether the disk has made no progress for so long that this node should not lead. */
export function isDiskStalled(state: RaftState): boolean {
  return state.nowMs >= state.durability.waitingSinceMs + state.config.diskStallTimeoutMs;
}

/** When the leader must step down unless its pending writes complete. Infinity if there is no other voter. */
export function diskStallDeadlineMs(state: RaftState): number {
  const { durability, config, log, nextStallStepDownMs } = state;
  const { voters, votersOutgoing } = log.membership;
  if (voters.length + votersOutgoing.length <= 1) return Infinity;
  return Math.max(durability.waitingSinceMs + config.diskStallTimeoutMs, nextStallStepDownMs);
}

export function stepDownIfDiskStalled(state: RaftState): void {
  if (state.nowMs < diskStallDeadlineMs(state)) return;
  state.nextStallStepDownMs = state.nowMs + ELECTION_TIMEOUTS_BETWEEN_STALLS * state.config.electionTimeoutMs;
  becomeFollower(state, null);
}
