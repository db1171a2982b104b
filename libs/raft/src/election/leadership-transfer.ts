import { sendEmptyAppend } from '../replication/append-sender.js';
import { hasApplyBacklog } from './apply-backlog.js';
import { isDiskStalled, writeDelayMs } from './disk-stall.js';
import { startElection } from './election.js';
import type { TransferFailure } from '../effects.js';
import type { NodeId } from '../ids.js';
import type { RaftMessage } from '../messages.js';
import { isChangePending } from '../membership/pending-change.js';
import type { Progress } from '../replication/progress.js';
import { isMember, isVoter, otherVoters } from '../membership/quorum.js';
import type { LeaderState, RaftState } from '../raft-state.js';
import { becomeFollower, becomeRemoved } from './roles.js';

/*
 * Leadership transfer (Raft thesis §3.10): the leader stops accepting proposals, brings the target up to date, and
 * tells it to campaign at once. Safety does not depend on it, since the target must win a normal election. The transfer
 * ends when the leader steps down, or at a deadline, after which the leader accepts proposals again (FAILURE-MODES 14).
 */

type TimeoutNow = Extract<RaftMessage, { readonly type: 'timeoutNow' }>;

/** The target writes the last entries and then its vote, and each write may wait behind another. */
const WRITES_PER_TRANSFER_STEP = 4;

/** Extends a wait for a step of a transfer if writes are slow; see `RaftStatus.writeDelayMs`. */
export function transferWaitMs(usualMs: number, delayMs: number): number {
  return Math.max(usualMs, WRITES_PER_TRANSFER_STEP * delayMs);
}

/** @param to null for any voter, beginning with the most up-to-date one */
export function handleTransferLeadership(state: RaftState, to: NodeId | null): void {
  const { leader, config, log } = state;
  if (leader === null) return fail(state, 'notLeader');
  if (leader.transfer !== null) return fail(state, 'alreadyTransferring');
  // The pending change might demote or remove the target, or this leader.
  if (isChangePending(state)) return fail(state, 'changePending');
  const target = to ?? mostUpToDateVoter(state, leader)?.peer ?? null;
  if (target === null || target === config.nodeId) return fail(state, 'noTarget');
  if (!log.membership.voters.includes(target)) return fail(state, 'notVoter');
  const retargetAtMs = to === null ? dueMs(state, config.heartbeatIntervalMs) : Infinity;
  const progress = leader.progress.get(target);
  // Writes pause meanwhile, so a target that is down gets no extra time.
  const delayMs = progress !== undefined && isRecentlyActive(state, progress) ? writeDelayMs(state) : 0;
  // A second target gets its time too.
  const deadlineMs = state.nowMs + transferWaitMs(config.electionTimeoutMs, (to === null ? 2 : 1) * delayMs);
  leader.transfer = { to: target, deadlineMs, retargetAtMs };
  if (progress !== undefined) continueTransfer(state, leader, progress);
}

/**
 * Sends `timeoutNow` if `progress.peer` is the target and has the whole log. Called after each `appendAccepted`, so the
 * message is repeated while the target remains a follower: the first one may have been lost.
 */
export function continueTransfer(state: RaftState, leader: LeaderState, progress: Progress): void {
  if (leader.transfer?.to !== progress.peer || progress.matchIndex < state.log.lastIndex) return;
  sendTimeoutNow(state, progress.peer);
  if (!hasVote(state)) stepDown(state, leader);
}

/**
 * Moves a transfer on to the next voter that has the whole log. A target with an apply backlog or a stalled disk ignores
 * `timeoutNow`, and no message tells the leader so. If both targets campaign, at most one wins, as in any election.
 */
export function retargetTransfer(state: RaftState, leader: LeaderState): void {
  const { transfer } = leader;
  const { nowMs, config, log } = state;
  if (transfer === null || nowMs < transfer.retargetAtMs) return;
  const { voters } = log.membership;
  const at = voters.indexOf(transfer.to);
  const next = [...voters.slice(at + 1), ...voters.slice(0, at)]
    .flatMap((voter) => leader.progress.get(voter) ?? [])
    .find((progress) => isRecentlyActive(state, progress) && progress.matchIndex === log.lastIndex);
  leader.transfer = {
    ...transfer,
    to: next?.peer ?? transfer.to,
    retargetAtMs: dueMs(state, config.heartbeatIntervalMs),
  };
  if (next !== undefined) continueTransfer(state, leader, next);
}

/** Aborts a transfer that timed out. The leader resumes service, or steps down if it is no longer a voter. */
export function expireTransfer(state: RaftState, leader: LeaderState): void {
  if (leader.transfer === null || state.nowMs < leader.transfer.deadlineMs) return;
  if (!hasVote(state)) return stepDown(state, leader);
  leader.transfer = null;
  fail(state, 'timedOut');
}

/**
 * Starts an election at the leader's request, without a pre-vote and overriding leader stickiness. Ignored by a node
 * that is not a voter, is only an outgoing voter of a joint membership, or has a stalled disk. The caller has adopted
 * the message's term if it is higher.
 */
export function handleTimeoutNow(state: RaftState, from: NodeId, message: TimeoutNow): void {
  const isFromLeader = state.leader === null && (state.leaderId === null || state.leaderId === from);
  if (message.term < state.currentTerm || !isFromLeader) return;
  if (!state.log.membership.voters.includes(state.config.nodeId) || isDiskStalled(state)) return;
  if (hasApplyBacklog(state)) return;
  startElection(state, { leadershipTransfer: true });
}

/**
 * Called when a membership in which this leader is not a voter commits (Raft thesis §4.2.2). The leader stops accepting
 * proposals and transfers leadership to the most up-to-date voter, once that voter has the whole log. No entry is lost,
 * and the cluster does not wait for an election timeout.
 */
export function resign(state: RaftState, leader: LeaderState): void {
  const successor = mostUpToDateVoter(state, leader);
  if (successor === null) return stepDown(state, leader);
  const deadlineMs = dueMs(state, state.config.electionTimeoutMs);
  leader.transfer = { to: successor.peer, deadlineMs, retargetAtMs: Infinity };
  continueTransfer(state, leader, successor);
}

/** Sends the final commit index to the peers that are being replicated to and lack it, then becomes a follower. */
function stepDown(state: RaftState, leader: LeaderState): void {
  for (const progress of leader.progress.values()) {
    const isTold = progress.commitIndexSent >= state.commitIndex;
    if (progress.state === 'replicate' && !isTold) sendEmptyAppend(state, leader, progress);
  }
  becomeFollower(state, null);
  if (!isMember(state.log.membership, state.config.nodeId)) becomeRemoved(state);
}

function dueMs(state: RaftState, usualMs: number): number {
  return state.nowMs + transferWaitMs(usualMs, writeDelayMs(state));
}

function hasVote({ log, config }: RaftState): boolean {
  return isVoter(log.membership, config.nodeId);
}

export function isRecentlyActive({ nowMs, config }: RaftState, progress: Progress): boolean {
  return nowMs < progress.heardAtMs + config.electionTimeoutMs;
}

/** The recently active voter with the highest matchIndex. */
function mostUpToDateVoter(state: RaftState, leader: LeaderState): Progress | null {
  let best: Progress | null = null;
  for (const voter of otherVoters(state.log.membership, state.config.nodeId)) {
    const progress = leader.progress.get(voter);
    if (progress === undefined || !isRecentlyActive(state, progress)) continue;
    if (best === null || progress.matchIndex > best.matchIndex) best = progress;
  }
  return best;
}

function sendTimeoutNow({ currentTerm, output, durability }: RaftState, target: NodeId): void {
  output.send(target, { type: 'timeoutNow', term: currentTerm }, durability.hardStateWrite);
}

function fail(state: RaftState, reason: TransferFailure): void {
  state.output.add({ type: 'transferFailed', reason });
}
