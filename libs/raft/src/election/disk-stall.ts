import type { RaftState } from '../raft-state.js';
import { becomeFollower } from './roles.js';

/*
 * Not in the paper, where a node either works or has stopped. A leader whose disk hangs can still send heartbeats, so
 * its followers would never replace it, although it can no longer persist or apply entries (FAILURE-MODES 30). The
 * leader steps down, and does not campaign until its disk recovers.
 */

/** Minimum interval between two step-downs of one node. If every disk is this slow, changing leaders does not help. */
const ELECTION_TIMEOUTS_BETWEEN_STALLS = 10;

/** A disk may take this many times as long as the other nodes took for the same entries. */
const SLOWER_THAN_OTHERS = 2;

/** A larger write gets more time in proportion. By default, this rate is half of a link of 1 Mbit/s. */
const BYTES_PER_STALL_TIMEOUT = 192 * 1024;

/** The limit of that time for a leader whose followers were quick, so that it is replaced before calls time out. */
const MAX_SIZED_TIMEOUTS = 2;

/** The longest wait for any write. The others may fail to commit only because the leader cannot reach them. */
const MAX_STALL_TIMEOUTS = 5;

/** Whether the disk has made no progress for so long that this node should not campaign. */
export function isDiskStalled(state: RaftState): boolean {
  return state.nowMs >= writeDueMs(state, 0, MAX_STALL_TIMEOUTS);
}

function writeDueMs(
  { durability, config: { diskStallTimeoutMs } }: RaftState,
  atLeastMs: number,
  maxSizedTimeouts: number,
): number {
  const sizedTimeouts = Math.min(durability.writingBytes / BYTES_PER_STALL_TIMEOUT, maxSizedTimeouts);
  const forSizeMs = diskStallTimeoutMs * Math.max(1, sizedTimeouts);
  return durability.waitingSinceMs + Math.min(Math.max(forSizeMs, atLeastMs), MAX_STALL_TIMEOUTS * diskStallTimeoutMs);
}

/**
 * When this node stops leading, or supporting its leader, unless a write completes. That helps only if the other nodes
 * do better: an election on stores that are all slow takes several writes, during which no lease is renewed.
 */
export function diskGivenUpAtMs(state: RaftState): number {
  return writeDueMs(state, SLOWER_THAN_OTHERS * state.durability.othersTookMs, MAX_SIZED_TIMEOUTS);
}

/** See `RaftStatus.writeDelayMs`. Only completed writes count, so a dead store extends no wait. */
export function writeDelayMs({ durability, leader, config }: RaftState): number {
  let delayMs = durability.lastWriteMs;
  for (const progress of leader?.progress.values() ?? []) delayMs = Math.max(delayMs, progress.lastAppendMs);
  return Math.min(delayMs, config.diskStallTimeoutMs);
}

/** When the leader must step down unless its pending writes complete. Infinity if there is no other voter. */
export function diskStallDeadlineMs(state: RaftState): number {
  const { log, nextStallStepDownMs } = state;
  const { voters, votersOutgoing } = log.membership;
  if (voters.length + votersOutgoing.length <= 1) return Infinity;
  return Math.max(diskGivenUpAtMs(state), nextStallStepDownMs);
}

export function stepDownIfDiskStalled(state: RaftState): void {
  if (state.nowMs < diskStallDeadlineMs(state)) return;
  state.nextStallStepDownMs = state.nowMs + ELECTION_TIMEOUTS_BETWEEN_STALLS * state.config.electionTimeoutMs;
  state.output.add({ type: 'steppedDown', awaited: 'store' });
  becomeFollower(state, null);
}
