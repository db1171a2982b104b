import { assertNever, type NodeId, type RaftMessage } from '@latchkey/raft';
import type { PeerMessage } from '@latchkey/replica';
import type { InMemoryNetwork } from '../../../libs/replica/src/test-support/in-memory-network.js';
import { encodeMessage } from '../../../libs/transport-socketio/src/codec/peer-codec.js';
import { LATE_REPLIES, LATE_REPLY_MIN_MS, LATE_REPLY_SPREAD_MS, LOSS, REQUEST_DELAY_MAX_MS } from './lab-constants.js';

/** Gives a network the lab's losses and delays, and counts its traffic. */
export class LabNetwork {
  isUnreliable = false;
  isLongReordering = false;
  /** Messages from and to these nodes are lost, while their connections stay open. */
  readonly disconnected = new Set<NodeId>();
  /** Delivered requests. As in the lab, a response is part of its request's RPC. */
  rpcCount = 0;
  byteCount = 0;

  constructor(
    network: InMemoryNetwork,
    private readonly random: () => number,
  ) {
    network.delayMsOf = (message) => this.delayMsOf(message);
    network.fateOf = (from, to, message) => {
      if (this.disconnected.has(from) || this.disconnected.has(to)) return 'drop';
      if (this.isUnreliable && random() < LOSS) return 'drop';
      if (isRequest(message)) this.rpcCount += 1;
      this.byteCount += encodeMessage(message).byteLength;
      return 'deliver';
    };
  }

  private delayMsOf(message: PeerMessage): number {
    const { isUnreliable, isLongReordering, random } = this;
    const isReply = !isRequest(message);
    if (isReply && isLongReordering && random() < LATE_REPLIES) {
      return LATE_REPLY_MIN_MS + Math.floor(random() * (1 + Math.floor(random() * LATE_REPLY_SPREAD_MS)));
    }
    return isUnreliable && !isReply ? Math.floor(random() * (REQUEST_DELAY_MAX_MS + 1)) : 0;
  }
}

function isRequest(message: PeerMessage): boolean {
  switch (message.type) {
    case 'raft':
      return isRaftRequest(message.message);
    case 'forwardProposals':
    case 'leaderRequest':
    case 'membersWanted':
    case 'snapshotChunk':
      return true;
    case 'proposalsRefused':
    case 'leaderResponse':
    case 'leaderRequestRefused':
    case 'members':
    case 'identity':
    case 'stateHashWanted':
    case 'stateHash':
    case 'snapshotProgress':
      return false;
    default:
      return assertNever(message);
  }
}

/** What is sent without an answer counts as well. */
function isRaftRequest(message: RaftMessage): boolean {
  switch (message.type) {
    case 'preVoteRequest':
    case 'voteRequest':
    case 'appendRequest':
    case 'commitNotice':
    case 'timeoutNow':
    case 'removedNotice':
    case 'readIndexRequest':
      return true;
    case 'preVoteResponse':
    case 'voteResponse':
    case 'appendAccepted':
    case 'appendRejected':
    case 'readIndexResponse':
    case 'readIndexRefused':
      return false;
    default:
      return assertNever(message);
  }
}
