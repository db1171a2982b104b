import { announceCommitIndex } from './append-sender.js';
import { logIndex, type LogIndex } from '../ids.js';
import { invariant } from '../invariant.js';
import { quorumValue } from '../membership/quorum.js';
import type { LeaderState, RaftState } from '../raft-state.js';
import { startReadRound } from '../reads.js';

/** Maximum entries in one `apply` effect, so that a long replay after a restart reaches the driver in batches. */
export const MAX_APPLY_ENTRIES = 1_024;

/**
 * Advances commitIndex to the last entry that is durable on a quorum, if it is from the current term. Counting replicas
 * is not enough for an entry of an older term, which could still be overwritten (Raft §5.4.2, Figure 8). Such entries
 * commit together with the first entry of this term. The leader counts itself only up to its own durable index
 * (FAILURE-MODES 6).
 * @returns whether commitIndex advanced; the caller then tells the peers with `announceCommit`
 */
export function advanceLeaderCommit(state: RaftState, leader: LeaderState): boolean {
  const replicatedIndex = quorumValue(state.log.membership, (voter) =>
    voter === state.config.nodeId ? state.durability.durableIndex : (leader.progress.get(voter)?.matchIndex ?? 0),
  );
  if (replicatedIndex <= state.commitIndex || replicatedIndex < leader.firstIndexOfTerm) return false;
  commitUpTo(state, logIndex(replicatedIndex));
  state.durability.noteCommitted(state.commitIndex, state.nowMs);
  return true;
}

/** Tells the peers the new commit index. Call it after sending new entries, which carry the index anyway. */
export function announceCommit(state: RaftState, leader: LeaderState): void {
  // A read round carries the commit index too, so it goes first.
  startReadRound(state, leader);
  announceCommitIndex(state, leader);
}

/** Advances commitIndex, and reports the newly committed entries and memberships to the driver. */
export function commitUpTo(state: RaftState, commitIndex: LogIndex): void {
  if (commitIndex <= state.commitIndex) return;
  const { log, output } = state;
  invariant(commitIndex <= log.lastIndex, 'committed beyond the end of the log');
  const before = state.commitIndex;
  state.commitIndex = commitIndex;
  handOutCommitted(state);
  if (log.membershipIndex <= before) return;
  for (const { index, membership } of log.membershipHistory) {
    if (index > before && index <= commitIndex) output.add({ type: 'membershipCommitted', index, membership });
  }
}

/**
 * Hands committed entries to the driver, once each and in order. Unlike in the paper, an entry must also be durable on
 * this node. Otherwise a failed write could leave the applied state ahead of the log, and a snapshot that the leader
 * sent to repair that log could move the state backwards.
 */
export function handOutCommitted(state: RaftState): void {
  const { log, output, durability } = state;
  const end = logIndex(Math.min(state.commitIndex, durability.durableIndex));
  while (state.handedOutIndex < end) {
    const from = logIndex(state.handedOutIndex + 1);
    const to = logIndex(Math.min(end, state.handedOutIndex + MAX_APPLY_ENTRIES));
    output.add({ type: 'apply', entries: log.slice(from, to) });
    state.handedOutIndex = to;
  }
}
