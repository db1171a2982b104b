import { announceReadIndex, sendEmptyAppend } from './replication/append-sender.js';
import type { LogIndex, NodeId, ReadId } from './ids.js';
import type { Input } from './inputs.js';
import type { RaftMessage } from './messages.js';
import type { Progress } from './replication/progress.js';
import { hasQuorum, isVoter, quorumValue } from './membership/quorum.js';
import type { LeaderState, Reader, RaftState, ReadRound } from './raft-state.js';

/*
 * Linearizable reads without log entries (ReadIndex, Raft thesis §6.4). The leader records its commitIndex as the read
 * index, then confirms with a round of heartbeats that a majority still follows it. All waiting reads share one round.
 * A read that arrives during a round waits for the next, because a confirmation that began before the read proves
 * nothing (FAILURE-MODES 22).
 *
 * Unlike in the thesis, the leader first asks only as many voters as a quorum needs, preferring those that completed
 * the last round: a response that arrives after the quorum costs as much CPU as one that counts. It asks the rest if
 * one of the first disconnects or is slow.
 *
 * Also unlike in the thesis, a leader that is a quorum by itself asks its store. Another process may have claimed the
 * store and committed writes as the same node, and there is no other voter to report that (FAILURE-MODES 33).
 */

/** How long a round waits for the first voters before it asks the rest. Far above a round trip on a local network. */
export const ASK_REST_AFTER_MS = 5;

/** Reads that may wait at one node; more fail at once. */
export const MAX_PENDING_READS = 10_000;

/** Requests for one forwarded read, an election timeout apart, before it fails. */
export const MAX_READ_REQUESTS = 8;

type ClaimConfirmed = Extract<Input, { readonly type: 'claimConfirmed' }>;
type ReadIndexRequest = Extract<RaftMessage, { readonly type: 'readIndexRequest' }>;
type ReadIndexResponse = Extract<RaftMessage, { readonly type: 'readIndexResponse' }>;
type ReadIndexRefused = Extract<RaftMessage, { readonly type: 'readIndexRefused' }>;

/**
 * Starts a local read. A leader serves it, a follower forwards it to its leader, and a node without a leader fails it.
 */
export function handleRead(state: RaftState, readId: ReadId, mayOverlap: boolean): void {
  if (state.leader !== null) {
    if (mayOverlap) setRoundAside(state, state.leader);
    addReader(state, state.leader, { readId, from: null });
  } else if (state.leaderId === null || state.forwardedReads.size >= MAX_PENDING_READS) {
    state.output.add({ type: 'failRead', readId });
  } else {
    forward(state, state.leaderId, readId, 1);
  }
}

export function handleReadIndexRequest(state: RaftState, from: NodeId, request: ReadIndexRequest): void {
  const reader = { readId: request.readId, from };
  if (state.leader === null) refuse(state, reader);
  else addReader(state, state.leader, reader);
}

export function handleReadIndexResponse(state: RaftState, response: ReadIndexResponse): void {
  const { readId, readIndex } = response;
  if (state.forwardedReads.delete(readId)) state.output.add({ type: 'completeRead', readId, readIndex });
}

export function handleReadIndexRefused(state: RaftState, refusal: ReadIndexRefused): void {
  if (state.forwardedReads.delete(refusal.readId)) state.output.add({ type: 'failRead', readId: refusal.readId });
}

/**
 * Starts a round if reads are waiting and none is in flight. The leader must first have committed an entry of its own
 * term: until then its commitIndex may be behind writes that were already acknowledged (Raft §8, FAILURE-MODES 21).
 */
export function startReadRound(state: RaftState, leader: LeaderState): void {
  if (leader.readRound !== null || leader.waitingReads.length === 0) return;
  if (state.commitIndex < leader.firstIndexOfTerm) return;
  leader.confirmRound += 1;
  leader.readRound = {
    round: leader.confirmRound,
    readIndex: state.commitIndex,
    readers: leader.waitingReads,
    asked: new Set(),
    askRestAtMs: state.nowMs + ASK_REST_AFTER_MS,
    claim: 'unchecked',
  };
  leader.waitingReads = [];
  askQuickest(state, leader, leader.readRound);
  // A sole voter is a quorum by itself.
  finishReadRound(state, leader);
}

/** Completes the current round if a quorum has confirmed it, and starts the next. */
export function finishReadRound(state: RaftState, leader: LeaderState): void {
  const round = leader.readRound;
  if (round === null) return;
  const confirmed = quorumValue(state.log.membership, (voter) =>
    voter === state.config.nodeId ? leader.confirmRound : (leader.progress.get(voter)?.confirmedRound ?? -1),
  );
  if (confirmed < round.round) return;
  if (round.claim !== 'confirmed' && isQuorumByItself(state)) return askStore(state, round);
  leader.readRound = null;
  for (const progress of leader.progress.values()) progress.isQuickToConfirm = progress.confirmedRound >= round.round;
  for (const reader of round.readers) answer(state, leader, reader, round.readIndex);
  startReadRound(state, leader);
}

/** Each term counts its rounds from the start, so a confirmation is valid only in its term, and for no later round. */
export function handleClaimConfirmed(state: RaftState, { term, round }: ClaimConfirmed): void {
  const { leader } = state;
  if (term !== state.currentTerm || leader === null) return;
  const { earlierRounds } = leader;
  const laterAt = earlierRounds.findIndex((earlier) => earlier.round > round);
  for (const { readers, readIndex } of earlierRounds.splice(0, laterAt < 0 ? Infinity : laterAt))
    for (const reader of readers) answer(state, leader, reader, readIndex);
  if (leader.readRound?.round !== round) return;
  leader.readRound.claim = 'confirmed';
  finishReadRound(state, leader);
}

/** Called on each tick. Asks the remaining voters if those asked first are down or slow. */
export function askRestIfDue(state: RaftState, leader: LeaderState): void {
  if (leader.readRound !== null && state.nowMs >= leader.readRound.askRestAtMs)
    askRest(state, leader, leader.readRound);
}

/** The connection to the peer closed. The current round stops waiting for it, and later rounds prefer other voters. */
export function confirmerLost(state: RaftState, leader: LeaderState, progress: Progress): void {
  progress.isQuickToConfirm = false;
  if (leader.readRound?.asked.has(progress.peer) === true) askRest(state, leader, leader.readRound);
}

/** Fails all pending reads when the leader steps down, because it can no longer confirm them. */
export function failLeaderReads(state: RaftState, leader: LeaderState): void {
  const earlier = leader.earlierRounds.splice(0).flatMap((round) => round.readers);
  const readers = [...earlier, ...(leader.readRound?.readers ?? []), ...leader.waitingReads];
  leader.readRound = null;
  leader.waitingReads = [];
  for (const reader of readers) refuse(state, reader);
}

/** Fails the reads that were forwarded to a node which this one no longer regards as leader. */
export function failForwardedReads(state: RaftState): void {
  for (const readId of state.forwardedReads.keys()) state.output.add({ type: 'failRead', readId });
  state.forwardedReads.clear();
}

/**
 * Asks again for forwarded reads that are overdue, in case a message was lost. The id stays, so that a response that is
 * only slow still counts: every request with that id was sent after the read began.
 */
export function expireForwardedReads(state: RaftState): void {
  for (const [readId, { deadlineMs, sentCount }] of state.forwardedReads) {
    if (deadlineMs > state.nowMs) return;
    state.forwardedReads.delete(readId);
    if (state.leaderId !== null && sentCount < MAX_READ_REQUESTS) forward(state, state.leaderId, readId, sentCount + 1);
    else state.output.add({ type: 'failRead', readId });
  }
}

/** The deadline of the oldest forwarded read; Infinity if there is none. */
export function forwardedReadsDeadlineMs(state: RaftState): number {
  for (const { deadlineMs } of state.forwardedReads.values()) return deadlineMs;
  return Infinity;
}

function forward(state: RaftState, leaderId: NodeId, readId: ReadId, sentCount: number): void {
  state.forwardedReads.set(readId, { deadlineMs: state.nowMs + state.config.electionTimeoutMs, sentCount });
  const request = { type: 'readIndexRequest', term: state.currentTerm, readId } as const;
  state.output.send(leaderId, request, state.durability.hardStateWrite);
}

function isQuorumByItself({ log, config }: RaftState): boolean {
  return hasQuorum(log.membership, (voter) => voter === config.nodeId);
}

/** The round has its quorum and lacks only the store's response, so the next one may begin. */
function setRoundAside(state: RaftState, leader: LeaderState): void {
  const { readRound, earlierRounds } = leader;
  if (readRound?.claim !== 'requested' || !isQuorumByItself(state) || earlierRounds.length >= MAX_PENDING_READS) return;
  earlierRounds.push(readRound);
  leader.readRound = null;
}

function askStore(state: RaftState, round: ReadRound): void {
  if (round.claim === 'requested') return;
  round.claim = 'requested';
  round.askRestAtMs = Infinity;
  state.output.add({ type: 'confirmClaim', term: state.currentTerm, round: round.round });
}

function askQuickest(state: RaftState, leader: LeaderState, round: ReadRound): void {
  const { membership } = state.log;
  const isEnough = () => hasQuorum(membership, (voter) => voter === state.config.nodeId || round.asked.has(voter));
  for (const isQuick of [true, false]) {
    for (const progress of leader.progress.values()) {
      if (isEnough()) return;
      if (progress.isQuickToConfirm === isQuick) ask(state, leader, round, progress);
    }
  }
}

function askRest(state: RaftState, leader: LeaderState, round: ReadRound): void {
  round.askRestAtMs = Infinity;
  for (const progress of leader.progress.values()) ask(state, leader, round, progress);
}

function ask(state: RaftState, leader: LeaderState, { asked }: ReadRound, progress: Progress): void {
  if (asked.has(progress.peer) || !isVoter(state.log.membership, progress.peer)) return;
  asked.add(progress.peer);
  sendEmptyAppend(state, leader, progress);
}

function addReader(state: RaftState, leader: LeaderState, reader: Reader): void {
  const pending = leader.waitingReads.length + (leader.readRound?.readers.length ?? 0);
  if (pending >= MAX_PENDING_READS) {
    refuse(state, reader);
    return;
  }
  leader.waitingReads.push(reader);
  startReadRound(state, leader);
}

function answer(state: RaftState, leader: LeaderState, { readId, from }: Reader, readIndex: LogIndex): void {
  if (from === null) {
    state.output.add({ type: 'completeRead', readId, readIndex });
    return;
  }
  const progress = leader.progress.get(from);
  if (progress !== undefined) announceReadIndex(state, progress, readIndex);
  state.output.send(from, { type: 'readIndexResponse', term: state.currentTerm, readId, readIndex }, null);
}

function refuse(state: RaftState, { readId, from }: Reader): void {
  if (from === null) {
    state.output.add({ type: 'failRead', readId });
    return;
  }
  const refusal = { type: 'readIndexRefused', term: state.currentTerm, readId } as const;
  state.output.send(from, refusal, state.durability.hardStateWrite);
}
