import { commitUpTo } from './commit.js';
import { diskGivenUpAtMs, isDiskStalled } from '../election/disk-stall.js';
import { resetElectionTimer } from '../election/election-timer.js';
import { logIndex, term, type LogIndex, type NodeId } from '../ids.js';
import { invariant, InvariantViolation } from '../invariant.js';
import type { LogEntry } from '../log/log-entry.js';
import { hasQuorum } from '../membership/quorum.js';
import type { RaftMessage } from '../messages.js';
import type { RaftState } from '../raft-state.js';
import { becomeFollower } from '../election/roles.js';

type AppendRequest = Extract<RaftMessage, { readonly type: 'appendRequest' }>;
type CommitNotice = Extract<RaftMessage, { readonly type: 'commitNotice' }>;

/** A `confirmRound` that confirms no read round, since a leader numbers its rounds from 1. */
const NO_ROUND = 0;

/** The `conflictTerm` of a rejection if this log has no entry at `prevLogIndex`. */
const NO_TERM = term(0);

/**
 * AppendEntries at the receiver (Raft Figure 2): entries or a heartbeat. The caller has adopted a higher term.
 * @throws InvariantViolation when two nodes lead in one term, or a committed entry is contradicted
 */
export function handleAppendRequest(state: RaftState, from: NodeId, request: AppendRequest): void {
  if (request.term < state.currentTerm) {
    // Makes the stale leader adopt this term and step down, even if this node only raised its term in a failed
    // election. The round is not echoed: if the sender leads again in the new term, it reuses the same round numbers.
    reject(state, from, { ...request, confirmRound: NO_ROUND });
    return;
  }
  if (!isConsecutive(request)) return;
  followLeader(state, from);
  if (request.leaderCommit > state.heardCommitIndex) state.heardCommitIndex = request.leaderCommit;
  state.durability.noteCommitted(request.leaderCommit, state.nowMs);
  if (!matches(state, request)) {
    if (!shouldWithholdResponse(state, request)) reject(state, from, request);
    return;
  }
  takeEntries(state, request);
  // Commit only what this request showed to match: later entries in this log may differ from the leader's
  // (FAILURE-MODES 8).
  const verifiedIndex = logIndex(request.prevLogIndex + request.entries.length);
  commitUpTo(state, logIndex(Math.min(request.leaderCommit, verifiedIndex)));
  if (!shouldWithholdResponse(state, request)) accept(state, from, request, verifiedIndex);
}

/**
 * Whether to leave a heartbeat unanswered because this node's disk is stalled; not in the paper. The node cannot help
 * commit anything, but its responses would count for CheckQuorum. They could keep a leader in place that reaches no
 * working majority, while the other nodes could form one (FAILURE-MODES 30). If they are too few for that, a node that
 * is no slower than the rest keeps responding.
 */
function shouldWithholdResponse(state: RaftState, { entries }: AppendRequest): boolean {
  if (entries.length > 0 || !isDiskStalled(state) || state.durability.isInstalling) return false;
  const isOther = (voter: NodeId): boolean => voter !== state.config.nodeId && voter !== state.leaderId;
  return hasQuorum(state.log.membership, isOther) || state.nowMs >= diskGivenUpAtMs(state);
}

/**
 * Advances commitIndex, at most to the entry that the notice names. A notice that does not match this log is not
 * rejected; the next heartbeat finds the mismatch. The caller has adopted a higher term.
 */
export function handleCommitNotice(state: RaftState, from: NodeId, notice: CommitNotice): void {
  if (notice.term < state.currentTerm) return;
  followLeader(state, from);
  if (!matches(state, notice)) return;
  commitUpTo(state, logIndex(Math.min(notice.leaderCommit, notice.prevLogIndex)));
}

/**
 * Records contact with the leader of the current term, and resets the election timer.
 * @throws InvariantViolation if this term already has another leader (Election Safety, Raft Figure 3)
 */
export function followLeader(state: RaftState, leaderId: NodeId): void {
  const isOnlyLeader = state.leader === null && (state.leaderId === null || state.leaderId === leaderId);
  if (!isOnlyLeader) {
    throw new InvariantViolation(`${leaderId} leads in term ${state.currentTerm}, and so does ${state.leaderId}`);
  }
  if (state.role !== 'follower' || state.leaderId === null) becomeFollower(state, leaderId);
  state.heardLeaderId = leaderId;
  state.leaderHeardAtMs = state.nowMs;
  state.transferringSinceMs = Infinity;
  state.fastElectionsLeft = 0;
  resetElectionTimer(state);
}

/** The consistency check (Raft §5.3). Compacted entries always match: they are committed, so every leader has them. */
function matches(state: RaftState, request: AppendRequest | CommitNotice): boolean {
  return request.prevLogIndex < state.log.baseIndex || state.log.hasEntry(request);
}

/**
 * Appends the entries that this log lacks. It truncates only at an entry that conflicts with the leader's, so that a
 * delayed request cannot remove entries that a later one appended (Raft §5.3, FAILURE-MODES 7).
 */
function takeEntries(state: RaftState, { entries }: AppendRequest): void {
  const { log, durability } = state;
  const newEntries = withoutKnown(state, entries);
  const first = newEntries[0];
  if (first === undefined) return;
  if (first.index <= log.lastIndex) {
    invariant(first.index > state.commitIndex, 'a leader contradicts a committed entry');
    log.truncateFrom(first.index);
    durability.noteTruncated(first.index);
  }
  log.append(newEntries);
  durability.noteAppended(first.index);
}

/** `entries` without the prefix that this log already has; the same array if that prefix is empty. */
function withoutKnown({ log }: RaftState, entries: readonly LogEntry[]): readonly LogEntry[] {
  let known = 0;
  for (const entry of entries) {
    const isKnown = entry.index <= log.baseIndex || log.termAt(entry.index) === entry.term;
    if (!isKnown) break;
    known += 1;
  }
  return known === 0 ? entries : entries.slice(known);
}

/**
 * Acknowledges entries once they are durable. A heartbeat is acknowledged at once, with the index that is already
 * durable: the leader only needs proof that this node still follows it, and that should not wait for the disk.
 */
function accept(state: RaftState, from: NodeId, request: AppendRequest, verifiedIndex: LogIndex): void {
  const { durability } = state;
  const { durableIndex } = durability;
  const waits = request.entries.length > 0 && verifiedIndex > durableIndex;
  const matchIndex = logIndex(
    Math.min(waits ? verifiedIndex : Math.min(verifiedIndex, durableIndex), acknowledgementLimit(state)),
  );
  const response = {
    type: 'appendAccepted',
    term: state.currentTerm,
    matchIndex,
    confirmRound: request.confirmRound,
    wantsCommitNotice: state.wantsCommitNotices,
  } as const;
  state.output.send(from, response, waits ? durability.latestWrite : durability.hardStateWrite);
}

/**
 * The highest index to acknowledge; not in the paper. The log is held in memory until it is applied, so a node that
 * applies too slowly reports less than it has, which is always safe. The leader's in-flight window then fills up, and
 * the responses to its heartbeats reopen it. Only committed entries count, because the others may need this node's
 * acknowledgement before they can be applied.
 */
function acknowledgementLimit({ log, lastApplied, handedOutIndex, config }: RaftState): number {
  const after = lastApplied > log.baseIndex ? lastApplied : log.baseIndex;
  if (handedOutIndex <= after || log.sizeBytes(after, handedOutIndex) <= config.maxUncommittedBytes) return Infinity;
  return log.lastIndexWithin(logIndex(after + 1), config.maxUncommittedBytes);
}

/**
 * Rejects the append. The response names the first index of the conflicting term, so that the leader can skip that
 * whole term in one round trip (Raft §5.3).
 */
function reject(state: RaftState, from: NodeId, { prevLogIndex, confirmRound }: AppendRequest): void {
  const { log, currentTerm, output, durability } = state;
  const conflictTerm = prevLogIndex > log.lastIndex ? null : log.termAt(prevLogIndex);
  const response = {
    type: 'appendRejected',
    term: currentTerm,
    prevLogIndex,
    conflictTerm: conflictTerm ?? NO_TERM,
    conflictIndex: conflictTerm === null ? logIndex(log.lastIndex + 1) : log.firstIndexOfTerm(conflictTerm),
    lastLogIndex: log.lastIndex,
    confirmRound,
  } as const;
  output.send(from, response, durability.hardStateWrite);
}

/** Whether the entries directly follow `prevLogIndex`. A malformed request must not leave a gap in the log. */
function isConsecutive({ prevLogIndex, entries }: AppendRequest): boolean {
  const first = entries[0];
  if (first === undefined) return true;
  return first.index === prevLogIndex + 1 && entries.at(-1)?.index === prevLogIndex + entries.length;
}
