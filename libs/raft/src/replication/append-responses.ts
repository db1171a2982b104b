import { sendNewEntries } from './append-sender.js';
import { advanceLeaderCommit, announceCommit } from './commit.js';
import { logIndex, type LogIndex, type NodeId } from '../ids.js';
import { continueTransfer } from '../election/leadership-transfer.js';
import { settleMembership } from '../membership/membership-change.js';
import type { RaftMessage } from '../messages.js';
import type { Progress } from './progress.js';
import type { RaftLog } from '../log/raft-log.js';
import type { LeaderState, RaftState } from '../raft-state.js';
import { finishReadRound } from '../reads.js';
import { sendSnapshotIfDue } from '../snapshots/snapshot-sending.js';

type AppendAccepted = Extract<RaftMessage, { readonly type: 'appendAccepted' }>;
type AppendRejected = Extract<RaftMessage, { readonly type: 'appendRejected' }>;

export function handleAppendAccepted(state: RaftState, from: NodeId, response: AppendAccepted): void {
  const leader = state.leader;
  const progress = recordResponse(state, from, response);
  // A matchIndex beyond the leader's own log cannot be valid.
  if (leader === null || progress === null || response.matchIndex > state.log.lastIndex) return;
  progress.wantsCommitNotices = response.wantsCommitNotice;
  const hasAdvanced = progress.accepted(response.matchIndex);
  if (progress.state === 'snapshot' && progress.matchIndex >= state.log.baseIndex) progress.snapshotArrived();
  if (hasAdvanced) advanceLeaderCommit(state, leader);
  if (progress.matchIndex >= state.commitIndex) progress.snapshotCount = 0;
  finishReadRound(state, leader);
  sendNewEntries(state, leader, progress);
  sendSnapshotIfDue(state, progress);
  announceCommit(state, leader);
  continueTransfer(state, leader, progress);
  settleMembership(state, leader);
}

export function handleAppendRejected(state: RaftState, from: NodeId, response: AppendRejected): void {
  const leader = state.leader;
  const progress = recordResponse(state, from, response);
  if (leader === null || progress === null) return;
  // A rejection in this term still confirms that the peer follows this leader.
  finishReadRound(state, leader);
  if (progress.isCurrentRejection(response)) {
    progress.probeFrom(nextIndexAfterRejection(state.log, response));
    sendNewEntries(state, leader, progress);
  }
  sendSnapshotIfDue(state, progress);
}

/**
 * The next index to try after the peer rejected the append at `prevLogIndex` (Raft §5.3, last paragraphs).
 *
 * Terms never decrease along a log, so whole terms can be skipped. The peer has `conflictTerm` from `conflictIndex` to
 * `prevLogIndex`, so none of the leader's entries up to there with a higher term can be in the peer's log. If the
 * result is in the compacted part of the log, the peer needs a snapshot.
 */
export function nextIndexAfterRejection(log: RaftLog, rejection: AppendRejected): LogIndex {
  const { prevLogIndex, conflictTerm, conflictIndex } = rejection;
  // Always go back at least one entry, whatever the response says.
  const latest = Math.min(prevLogIndex, log.lastIndex);
  if (conflictTerm === 0) return atLeastOne(Math.min(conflictIndex, latest));
  const lastPossible = Math.min(log.lastIndexWithTermAtMost(conflictTerm), latest - 1);
  const isShared = lastPossible >= conflictIndex && log.termAt(logIndex(lastPossible)) === conflictTerm;
  return atLeastOne(isShared ? lastPossible + 1 : Math.min(lastPossible + 1, conflictIndex));
}

/**
 * Records that the peer is alive and follows this leader, and returns its progress. Returns null if the response is
 * from another term, an unknown peer or a store that the peer has since replaced.
 */
function recordResponse(state: RaftState, from: NodeId, response: AppendAccepted | AppendRejected): Progress | null {
  if (state.leader === null || response.term !== state.currentTerm) return null;
  const progress = state.leader.progress.get(from);
  if (progress === undefined || response.confirmRound < progress.firstValidRound) return null;
  progress.heardAtMs = state.nowMs;
  progress.transferringSinceMs = Infinity;
  progress.confirmedRound = Math.max(progress.confirmedRound, confirmedBy(response, state.leader));
  return progress;
}

/** The round that a response confirms. A round that has not started yet is invalid and counts as 0. */
function confirmedBy({ confirmRound }: AppendAccepted | AppendRejected, { confirmRound: latest }: LeaderState): number {
  return confirmRound <= latest ? confirmRound : 0;
}

function atLeastOne(index: number): LogIndex {
  return logIndex(Math.max(index, 1));
}
