import { followLeader } from '../replication/append-receiver.js';
import { sendEmptyAppend } from '../replication/append-sender.js';
import { scheduleFastElection } from './election-timer.js';
import type { NodeId } from '../ids.js';
import type { Progress } from '../replication/progress.js';
import { extraPatienceMs } from './patience.js';
import type { RaftState } from '../raft-state.js';
import { confirmerLost } from '../reads.js';
import { forgetLeader } from './roles.js';

/**
 * The connection to `peer` closed. The paper uses only timeouts; here this is a hint that speeds up failover. A
 * follower of that peer starts a pre-vote early, and resumes following if it hears from the leader again. A leader
 * counts only responses towards its quorum, so a closed connection neither ends nor extends its leadership.
 */
export function handlePeerDown(state: RaftState, peer: NodeId): void {
  if (state.leader !== null) {
    const progress = state.leader.progress.get(peer);
    if (progress === undefined) return;
    restartProbing(progress);
    confirmerLost(state, state.leader, progress);
    return;
  }
  if (state.heardLeaderId === peer) state.heardLeaderId = null;
  if (state.leaderId !== peer) return;
  forgetLeader(state);
  scheduleFastElection(state);
}

/**
 * A connection to `peer` opened. A leader probes the peer without waiting for the next heartbeat. A node without a
 * leader starts a pre-vote early: after a restart of the whole cluster there is no leader, and until now there was no
 * peer to ask. A peer that has a live leader refuses the pre-vote, so a returning node disrupts nothing.
 */
export function handlePeerUp(state: RaftState, peer: NodeId): void {
  if (state.leaderId === null && state.role !== 'candidate') scheduleFastElection(state);
  const progress = state.leader?.progress.get(peer);
  if (state.leader === null || progress === undefined) return;
  restartProbing(progress);
  // An empty append finds out where to resume before any entry is sent twice.
  sendEmptyAppend(state, state.leader, progress);
}

/**
 * A large message is crossing a narrow link, and heartbeats or their responses wait behind it. An election would only
 * start the transfer again, so its progress postpones the timeouts of both ends. It confirms no read and no entry.
 */
export function handlePeerTransferring(state: RaftState, peer: NodeId, isOutgoing: boolean): void {
  const progress = state.leader?.progress.get(peer);
  if (progress !== undefined) {
    progress.heardAtMs = state.nowMs;
    progress.transferringSinceMs = Math.min(progress.transferringSinceMs, state.nowMs);
  }
  // What a follower sends holds up no heartbeat, and is also confirmed by a node that no longer leads.
  if (isOutgoing || state.heardLeaderId !== peer) return;
  const sinceMs = Math.min(state.transferringSinceMs, state.nowMs);
  // A follower that has timed out would otherwise support an election until the whole message has arrived.
  followLeader(state, peer);
  state.transferringSinceMs = sinceMs;
  state.electionDeadlineMs += extraPatienceMs(state, state.nowMs, sinceMs);
}

/**
 * Returns the peer to `probe`, because appends in flight may have been lost. A peer in `snapshot` stays there until the
 * driver reports `snapshotTransferEnded`.
 */
function restartProbing(progress: Progress): void {
  if (progress.state !== 'snapshot') progress.probeFrom(progress.nextIndex);
}
