import type { LogIndex, NodeId, Term } from '@latchkey/raft';

/** Identifies a store's contents (its history). Created with the store, and replaced when `startAnew` empties it. */
export type StoreId = string;

/** `corrupt`: the store is damaged or has lost data. `diverged`: the applied state differs from a majority's. */
export type LossReason = 'corrupt' | 'diverged';

/**
 * Why a node must rejoin with an empty store. `replaced`: its peers recorded a different store. `behind`: they have
 * seen this store hold more. `corrupt`: it cannot be read. `diverged`: its state differs from a majority's.
 */
export type RejoinReason = 'replaced' | 'behind' | LossReason;

/**
 * Records one claim of the store. A process claims the store, that is, becomes its only writer, with each
 * `LogStore.load`. `epoch` counts the claims, and `mark` is 48 random bits. A store that was restored from a backup
 * reaches the same epochs again, but with different marks, which is how peers detect the rollback.
 */
export type ClaimMark = { readonly epoch: number; readonly mark: number };

/** A store's identity, and what it records about the cluster. */
export type StoreIdentity = {
  readonly storeId: StoreId;
  /** Increases each time a process claims the store. */
  readonly epoch: number;
  /**
   * The claims under this `storeId`, oldest first and ending with the current one: the latest `MAX_REMEMBERED_CLAIMS`,
   * plus the latest `MAX_KEPT_CLAIMS` of those passed to `keepClaim`. `rememberedClaims` computes the list.
   */
  readonly claims: readonly ClaimMark[];
  /** Nothing was ever written: no term, no vote, no entry, no checkpoint. */
  readonly isNew: boolean;
  /**
   * This node was demoted to learner, or is about to be, because it lost its data. It asks the leader for promotion
   * until it is a voter again. The flag is not cleared then: a record of this node itself in `peers`, with the current
   * `storeId`, shows that the promotion is done.
   */
  readonly wantsVoteBack: boolean;
  /**
   * The cluster's initial voters, as configured when this node first participated. Null before that, and on a node that
   * joined later. Empty after `startAnew`: the emptied store must not bootstrap a cluster.
   */
  readonly founders: readonly NodeId[] | null;
  /**
   * The latest log index at which this node is known not to have been a voter, recorded when it joins or rejoins; 0 for
   * an initial member. A log that ends before this index may still list the node as a voter, so the node must not
   * campaign until its log reaches the index.
   */
  readonly joinedIndex: LogIndex;
  /** Why the store's data must no longer be used, as recorded by `markLost`; null if it was never called. */
  readonly lost: LossReason | null;
  /** What this node has recorded about its peers' stores. */
  readonly peers: readonly PeerRecord[];
};

/**
 * What one node has seen of a peer's store. If that store later reports less, it was wiped or restored from a backup,
 * and has lost votes or entries that the cluster may rely on (FAILURE-MODES 32).
 */
export type PeerRecord = {
  readonly node: NodeId;
  readonly storeId: StoreId;
  readonly epoch: number;
  /** The mark of the claim at `epoch`. Null if unknown, as in a record that an older release wrote. */
  readonly mark: number | null;
  readonly term: Term;
  /** The index that the peer's log must reach in `term`; see `StoreClaim.keptIndex`. */
  readonly lastIndex: LogIndex;
  /**
   * The log index of the latest committed membership for which this record is known to be valid. Memberships are
   * replayed after a restart, and an older one in which the peer is not a voter must not delete the record. In a node's
   * record of itself, it is the index of the latest snapshot that the node installed.
   */
  readonly knownIndex: LogIndex;
};

/** The identity that `startAnew` gives to an emptied store. */
export type NewHistory = {
  readonly storeId: StoreId;
  readonly wantsVoteBack: boolean;
  readonly joinedIndex: LogIndex;
};

/**
 * Stores the identity of one node's store, in the same failure domain as its log.
 *
 * Raft assumes that a node never loses its term, vote or log. These records let the cluster detect a store that was
 * wiped or rolled back, before that node votes again (docs/internals/decisions/0012-identity-and-rejoin.md).
 */
export interface IdentityStore {
  /** Reads the identity. Called after `LogStore.load`, even if that failed as `corrupt`. @throws LogStoreError */
  identify(): Promise<StoreIdentity>;
  /**
   * Marks the claim at `epoch` as one under which the node was admitted and participated in Raft. Peers recognize the
   * store by such claims, so the latest `MAX_KEPT_CLAIMS` of them are retained however often the store is claimed
   * afterwards. Does nothing for an epoch that is no longer recorded. May overlap any other call.
   * @throws LogStoreError
   */
  keepClaim(epoch: number): Promise<void>;
  /** Records the cluster's initial voters. Called only while none are recorded. @throws LogStoreError */
  rememberFounders(founders: readonly NodeId[]): Promise<void>;
  /** Records `StoreIdentity.joinedIndex`, unless a greater one is recorded. @throws LogStoreError */
  rememberJoined(index: LogIndex): Promise<void>;
  /** Durable when it resolves; a record replaces the one of the same node. May overlap all other calls. @throws LogStoreError */
  rememberPeers(records: readonly PeerRecord[]): Promise<void>;
  /** Deletes the records of these nodes, which are no longer voters. @throws LogStoreError */
  forgetPeers(nodes: readonly NodeId[]): Promise<void>;
  /**
   * Durably marks the store's data as unusable, for this and every later process. A second call keeps the first reason.
   * May overlap any other call.
   * @throws LogStoreError
   */
  markLost(reason: LossReason): Promise<void>;
  /** Sets `StoreIdentity.wantsVoteBack`, and deletes the record of `node`, which is this node. @throws LogStoreError */
  wantVoteBack(node: NodeId): Promise<void>;
  /**
   * Empties the store atomically, so that the node can rejoin. Afterwards:
   * - the log, hard state and checkpoint are those of a new store, identified by `storeId`;
   * - `founders` is an empty list and `lost` is null;
   * - `claims` holds only the current claim, with a new mark;
   * - the records of peers are unchanged.
   *
   * Called only once the cluster no longer relies on the old data. Must work on a corrupt store too. The driver calls
   * `LogStore.load` again before it continues.
   * @throws LogStoreError
   */
  startAnew(history: NewHistory): Promise<void>;
  /**
   * Checks that the whole store, including the log, would accept a write now. Must not change the stored data. Used
   * only for diagnosis: the node does not act on a failure. May overlap all other calls.
   * @param options `isRoutine` marks the test of a scrape, which recurs all day and may use an open connection
   * @throws LogStoreError
   */
  testWrite?(options?: { readonly isRoutine?: boolean }): Promise<void>;
}
