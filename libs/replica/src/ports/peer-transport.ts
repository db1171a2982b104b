import type { LogIndex, Membership, NodeId, ProposalRefusal, RaftMessage, SnapshotMeta, Term } from '@latchkey/raft';
import type { IdentityMessage } from './identity-messages.js';

/** Messages between replicas: Raft's own, requests that only the leader can serve, snapshots and integrity checks. */
export type PeerMessage =
  /**
   * `storeTag` identifies the sender's store in vote and append responses; see `storeTagOf`. If absent, it is not
   * checked.
   */
  | { readonly type: 'raft'; readonly message: RaftMessage; readonly storeTag?: number }
  /** Proposals that a follower forwards to the leader, in order. Each names its origin (see `proposal-envelope.ts`). */
  | {
      readonly type: 'forwardProposals';
      readonly proposals: readonly Uint8Array[];
    }
  /** The sender has not appended these forwarded proposals, identified by sequence number, and never will. */
  | {
      readonly type: 'proposalsRefused';
      readonly sequences: readonly number[];
      readonly reason: ProposalRefusal;
    }
  /**
   * An application request to the leader, such as a lease renewal or a remaining TTL. The sender chooses `requestId`.
   */
  | {
      readonly type: 'leaderRequest';
      readonly requestId: number;
      readonly body: Uint8Array;
    }
  | {
      readonly type: 'leaderResponse';
      readonly requestId: number;
      readonly body: Uint8Array;
    }
  | { readonly type: 'leaderRequestRefused'; readonly requestId: number }
  /**
   * The sender has no leader and asks for the membership: the leader may be a node that it does not know (see
   * `PeerRoster`).
   */
  | { readonly type: 'membersWanted' }
  /** The response to `membersWanted`: the latest membership in the sender's log. */
  | { readonly type: 'members'; readonly membership: Membership }
  /** Verifies the identity of the nodes' stores. */
  | { readonly type: 'identity'; readonly message: IdentityMessage }
  /** From the leader: each node should report its state hash right after applying the entry at `index`. */
  | { readonly type: 'stateHashWanted'; readonly index: LogIndex }
  /** A node's state hash, sent to all members; see `StateHashes`. */
  | { readonly type: 'stateHash'; readonly index: LogIndex; readonly hash: string }
  /**
   * One chunk of InstallSnapshot (Raft Figure 13). A bulk message: it uses a separate connection, so that it delays no
   * other message (FAILURE-MODES 50).
   */
  | {
      readonly type: 'snapshotChunk';
      /** Chosen by the sender, and different for each transfer, even across its restarts. */
      readonly transferId: number;
      readonly leaderTerm: Term;
      readonly snapshot: SnapshotMeta;
      /** 0 for the first chunk. */
      readonly sequence: number;
      /** At most MAX_SNAPSHOT_CHUNK_BYTES of the encoded rows; a row may begin in one chunk and end in another. */
      readonly data: Uint8Array;
      /** CRC-32 of the bytes of all chunks up to this one. */
      readonly checksum: number;
      readonly isLast: boolean;
    }
  /** The receiver's acknowledgement of snapshot chunks. Also a bulk message. */
  | {
      readonly type: 'snapshotProgress';
      readonly transferId: number;
      /** The chunk that the receiver expects next. It has staged all earlier ones. */
      readonly nextSequence: number;
      /**
       * `complete`: the snapshot is installed or no longer needed. `refused`: the receiver will not accept this
       * transfer.
       */
      readonly state: 'receiving' | 'complete' | 'refused';
    };

export type BulkMessage = Extract<PeerMessage, { readonly type: 'snapshotChunk' | 'snapshotProgress' }>;

export type PeerAddress = { readonly id: NodeId; readonly address: string | null };

export interface PeerTransportHandlers {
  /** `from` is the authenticated identity of the connection. */
  onMessage(from: NodeId, message: PeerMessage): void;
  onPeerUp(peer: NodeId): void;
  /** The connection closed. Called at once, and once per loss. */
  onPeerDown(peer: NodeId): void;
  /**
   * More bytes of an incomplete message have arrived from the peer (`incoming`), or the peer has confirmed some
   * (`outgoing`). On a narrow link, this keeps a large entry from causing an election. For a bulk message, the kind is
   * `bulk` at both ends, and keeps it from being repeated.
   */
  onTransfer?(peer: NodeId, kind: 'incoming' | 'outgoing' | 'bulk'): void;
  /**
   * A node that is not a peer has dialled, and has proved that it belongs to this cluster. The transport accepts the
   * connection if the handler makes it a peer, with `setPeers`.
   */
  onCaller?(caller: NodeId): void;
}

/**
 * Carries messages between the nodes of one cluster.
 *
 * May drop, repeat, delay and reorder. Must not: alter a message, deliver one to another node or as from another node,
 * keep messages for a peer that is not connected (FAILURE-MODES 49), or grow without limit when a peer is slow.
 */
export interface PeerTransport {
  /** Whether the transport calls `onCaller`. */
  readonly reportsCallers?: boolean;
  /** Starts listening and connecting to peers. Resolves once this node's listener is open. */
  start(handlers: PeerTransportHandlers): Promise<void>;
  /** Sends or drops the message. Never blocks and never throws. The caller must not modify the message afterwards. */
  send(to: NodeId, message: PeerMessage): void;
  /**
   * Sends buffered messages now, because the caller is about to do other work. Without this call, they are sent at the
   * end of the current turn of the event loop. Never blocks and never throws.
   */
  flush(): void;
  /**
   * Replaces the set of peers: connects to new ones, and disconnects from those not listed. A null address means the
   * one that was configured at startup.
   */
  setPeers(peers: readonly PeerAddress[]): void;
  /**
   * Disconnects, and refuses from now on, peers that do not support this cluster version. May be called before `start`. Without
   * it, such a peer stops when it applies the raise.
   */
  requireClusterVersion?(version: number): void;
  /** Idempotent. */
  close(): Promise<void>;
}
