import { logIndex, type LogIndex } from '../ids.js';
import type { Input } from '../inputs.js';
import { invariant } from '../invariant.js';
import { isRecentlyActive } from '../election/leadership-transfer.js';
import type { Progress } from '../replication/progress.js';
import type { RaftState } from '../raft-state.js';

type Checkpointed = Extract<Input, { readonly type: 'checkpointed' }>;

/**
 * Extra log kept for an active peer that still needs it. If the log were compacted faster than a snapshot is
 * transferred, or than a slow peer accepts entries, that peer would need one snapshot after another (FAILURE-MODES 20).
 */
export const MAX_BYTES_HELD_FOR_PEERS = 64 * 1024 * 1024;

/** The extra log doubles each time a snapshot fails to catch the peer up, since the same amount would fail again. */
const MAX_DOUBLINGS = 2;

/**
 * Extra log that a leader keeps, and for how long, if it steps down while a peer is catching up from a snapshot. If it
 * is re-elected, that peer will need the entries after the snapshot.
 */
const INTERRUPTED_CATCH_UP = { bytes: 2 * MAX_BYTES_HELD_FOR_PEERS, electionTimeouts: 100 };

/** Caps the size of the `trailingEntries`, because they are held in memory. */
export const MAX_TRAILING_BYTES = 32 * 1024 * 1024;

/**
 * Compacts the log after the driver has saved a checkpoint at `index` (Raft §7). Some trailing entries are kept, so
 * that a peer that is only slightly behind does not need a snapshot.
 * @throws InvariantViolation if `index` was never handed to the driver to be applied
 */
export function handleCheckpointed(state: RaftState, { index }: Checkpointed): void {
  const { log } = state;
  // A snapshot from the leader has superseded this checkpoint.
  if (index <= (state.snapshot?.index ?? 0)) return;
  invariant(index <= state.handedOutIndex, 'a checkpoint of what was not applied');
  const term = log.termAt(index);
  invariant(term !== null, 'a checkpoint at an entry that the log does not hold');
  state.snapshot = { index, term, membership: log.membershipAt(index) };
  const byCount = logIndex(Math.max(0, index - state.config.trailingEntries));
  const bySize = log.startWithin(index, MAX_TRAILING_BYTES);
  compact(state, byCount > bySize ? byCount : bySize);
}

/** A leader keeps what a peer lacks, even one that is away: the trailing entries are there to spare it a snapshot. */
export function handleTrimLog(state: RaftState): void {
  let index = state.snapshot?.index ?? logIndex(0);
  for (const { matchIndex } of state.leader?.progress.values() ?? []) {
    if (matchIndex >= state.log.baseIndex && matchIndex < index) index = matchIndex;
  }
  compact(state, index);
}

function compact(state: RaftState, wantedIndex: LogIndex): void {
  const { log } = state;
  const index = lastIndexNotNeeded(state, wantedIndex);
  const term = log.termAt(index);
  if (index <= log.baseIndex || term === null) return;
  const base = { index, term };
  log.compactTo(base);
  state.output.add({ type: 'compactLog', base });
}

/**
 * The index to compact through: `wantedIndex`, or a lower one if a peer still needs earlier entries and they fit within
 * the limits above.
 */
function lastIndexNotNeeded(state: RaftState, wantedIndex: LogIndex): LogIndex {
  const { log, leader } = state;
  const { bytes, electionTimeouts } = INTERRUPTED_CATCH_UP;
  const isHeld = state.nowMs < state.catchUpInterruptedAtMs + electionTimeouts * state.config.electionTimeoutMs;
  let index = isHeld && wantedIndex > log.baseIndex ? log.startWithin(wantedIndex, bytes) : wantedIndex;
  for (const progress of leader?.progress.values() ?? []) {
    const heldIndex = lastIndexHeldBy(state, progress);
    if (heldIndex === null || heldIndex < log.baseIndex || heldIndex >= index) continue;
    if (log.sizeBytes(heldIndex, wantedIndex) <= bytesHeldFor(progress)) index = heldIndex;
  }
  return index;
}

function bytesHeldFor({ snapshotCount }: Progress): number {
  const doublings = Math.min(MAX_DOUBLINGS, Math.max(0, snapshotCount - 1));
  return MAX_BYTES_HELD_FOR_PEERS * 2 ** doublings;
}

/**
 * The last index that the peer has, or will have once the snapshot in flight arrives. Null if the peer is inactive or
 * its snapshot is not being sent.
 */
function lastIndexHeldBy(state: RaftState, progress: Progress): LogIndex | null {
  const { pendingSnapshot, snapshotBusyUntilMs, matchIndex } = progress;
  if (pendingSnapshot !== null) return state.nowMs < snapshotBusyUntilMs ? pendingSnapshot.index : null;
  return isRecentlyActive(state, progress) ? matchIndex : null;
}
