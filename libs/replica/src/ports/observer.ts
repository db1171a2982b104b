import type { LogIndex, Membership, NodeId, Role, SnapshotMeta, Term } from '@latchkey/raft';
import type { RejoinReason } from './identity-store.js';

/**
 * Receives a replica's events, for logs, metrics, tests and the application's leader tasks. Every method is optional.
 */
export interface ReplicaObserver {
  roleChanged?(change: { readonly role: Role; readonly term: Term; readonly leaderId: NodeId | null }): void;
  /**
   * This node is the leader and has applied its no-op, and with it every entry of earlier terms (Raft §8). Leader
   * tasks, such as timing leases, may run from now until the next `roleChanged`.
   */
  leadershipReady?(term: Term): void;
  /** Called after each batch of entries is applied. */
  applied?(appliedIndex: LogIndex): void;
  persisted?(batch: { readonly entryCount: number; readonly byteCount: number; readonly durationMs: number }): void;
  peerChanged?(change: { readonly peer: NodeId; readonly connected: boolean }): void;
  /** A checkpoint of the state through `index` is durable. */
  checkpointed?(checkpoint: { readonly index: LogIndex; readonly durationMs: number }): void;
  /**
   * A snapshot from the leader replaced the applied state, which jumped to `meta.index` without applying the entries in
   * between. Code that tracks individual entries must read the state again.
   */
  snapshotInstalled?(meta: SnapshotMeta): void;
  /** A snapshot transfer to or from a peer started or ended. */
  snapshotTransfer?(transfer: {
    readonly peer: NodeId;
    readonly direction: 'out' | 'in';
    readonly state: 'begun' | 'completed' | 'failed';
    readonly byteCount: number;
  }): void;
  /** After applying the entry at `index`, `peer` and this node had different state hashes (FAILURE-MODES 34). */
  stateHashDiffers?(mismatch: { readonly peer: NodeId; readonly index: LogIndex }): void;
  /** A membership was committed; joint ones too. */
  membershipChanged?(membership: Membership): void;
  /**
   * The node has stopped using its store's data. Once the leader confirms that the cluster no longer relies on that
   * data, the node empties the store and rejoins as a learner. Called with null when it has rejoined and, if it was a
   * voter, has been promoted again.
   */
  rejoining?(reason: RejoinReason | null): void;
  /** This node was removed from the cluster; it has stopped permanently. */
  removed?(): void;
  /** The replica has stopped permanently: an InvariantViolation, a fenced or corrupt store. The process should exit. */
  failed?(error: Error): void;
  /**
   * A write of the log or of a checkpoint failed, and the replica will recover by reloading the store or saving again.
   * `summary` is safe to expose on status endpoints; the full error goes to `warning`.
   */
  storeFailed?(failure: { readonly operation: 'log' | 'checkpoint'; readonly summary: string }): void;
  /** Trouble that the replica handles itself, such as a database that does not answer. */
  warning?(message: string, details: Readonly<Record<string, unknown>>): void;
}
