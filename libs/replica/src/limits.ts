/** Inputs handled in one turn of the driver. The rest wait for the next, so that timers and sockets can run. */
export const MAX_INPUTS_PER_TURN = 512;

/**
 * A leader refuses proposals while this much of its log waits to be applied, or to be written to its own disk. Faster
 * followers go on committing, so the limit on uncommitted entries does not bound either.
 */
export const MAX_LEADER_BACKLOG_BYTES = 32 * 1024 * 1024;

/** Entry bytes in one persist batch; a single larger persist effect still travels alone. */
export const MAX_PERSIST_BATCH_BYTES = 1024 * 1024;

/** Bytes counted for each entry in addition to its data. */
export const ENTRY_OVERHEAD_BYTES = 32;

/** Sends that may wait for a persist. More are dropped, as a network would. */
export const MAX_WAITING_SENDS = 65_536;

/** Bytes of one command as given to `propose`. */
export const MAX_COMMAND_BYTES = 1_536 * 1024;

/**
 * How long a proposal may be deferred to join a later batch; see `ProposeOptions.canWait`. The time of a few commits.
 */
export const MAX_PROPOSAL_DEFERRAL_MS = 5;

/**
 * Deferred proposals at one node. Above this they are appended at once: there are enough for a batch of their own, and
 * calling `canWait` on each in every turn would be costly.
 */
export const MAX_DEFERRED_PROPOSALS = 32;

/** Envelope bytes in one `forwardProposals` message; a single larger proposal still travels alone. */
export const MAX_FORWARD_MESSAGE_BYTES = 512 * 1024;

/**
 * Envelope bytes forwarded to the leader and still without an outcome. The transport's queue to a peer must fit them.
 */
export const MAX_FORWARDED_BYTES = 8 * 1024 * 1024;

/** Envelope bytes of all proposals at one node that have no outcome. */
export const MAX_PENDING_BYTES = 256 * 1024 * 1024;

/** How many recent sequence numbers a leader tracks for each origin. It treats older ones as duplicates. */
export const SEEN_WINDOW_SEQUENCES = 65_536;

/**
 * Incarnations of one node (see `ReplicaOptions.incarnation`) whose sequence numbers a leader tracks. It assumes that
 * older incarnations have exited.
 */
export const MAX_TRACKED_INCARNATIONS = 4;

/**
 * Exited incarnations, of all nodes, that a leader remembers in one term. A follower that restarts every 10 s reaches
 * this in a week. The leader then refuses proposals from new incarnations for the rest of its term.
 */
export const MAX_EXITED_INCARNATIONS_PER_TERM = 65_536;

/** A proposal or leader request waits this many election timeouts (the longest one a follower draws) for a leader. */
export const LEADER_WAIT_ELECTION_TIMEOUTS = 2;

/** Requests from this node to the leader that are waiting for a response. */
export const MAX_LEADER_REQUESTS = 4_096;

/** Requests from peers that a leader handles concurrently. */
export const MAX_SERVED_LEADER_REQUESTS = 4_096;

/** Bytes of encoded rows in one `snapshotChunk`. A larger chunk would delay other messages on its connection. */
export const MAX_SNAPSHOT_CHUNK_BYTES = 256 * 1024;

/** Rows that are read for an outgoing snapshot, and encoded, in one turn; a single larger row still comes alone. */
export const SNAPSHOT_PAGE_BYTES = 64 * 1024;

/** Chunks of one outgoing snapshot that are not acknowledged yet; that many are kept to be sent again. */
export const MAX_SNAPSHOT_CHUNKS_IN_FLIGHT = 4;

/** Snapshots sent at the same time; each holds a view of the store open. Further peers wait. */
export const MAX_OUTGOING_SNAPSHOTS = 2;

/**
 * Chunks of an incoming snapshot that may wait to be staged. Further chunks are dropped, and the sender repeats them.
 */
export const MAX_SNAPSHOT_CHUNKS_TO_STAGE = 8;

/** Ended transfers that the receiver remembers, so that a delayed chunk cannot restart one. */
export const MAX_ENDED_SNAPSHOTS_REMEMBERED = 32;

/** A snapshot chunk without an answer is sent again after this many heartbeats; the pause doubles up to the maximum. */
export const SNAPSHOT_RETRANSMIT_HEARTBEATS = 3;
export const SNAPSHOT_RETRANSMIT_HEARTBEATS_MAX = 24;

/**
 * The sender abandons a transfer that makes no progress for this many election timeouts. Until then it can be resumed.
 */
export const SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS = 12;

/** The same limit while the peer keeps responding, as it does while installing the snapshot. */
export const SNAPSHOT_INSTALL_ELECTION_TIMEOUTS = 100;

/**
 * The receiver drops a transfer after this many election timeouts of silence, which is later than the sender gives up.
 */
export const SNAPSHOT_IDLE_ELECTION_TIMEOUTS = 2 * SNAPSHOT_GIVE_UP_ELECTION_TIMEOUTS;

/**
 * A later leader's transfer replaces one that has made no progress for this many election timeouts. That leader may
 * need this node to commit anything, but a shorter wait would waste a long transfer whenever its sender is cut off.
 */
export const SNAPSHOT_TAKEOVER_ELECTION_TIMEOUTS = 10;

/** Size limits of one state row in a snapshot transfer. A greater length indicates corruption. */
export const MAX_STATE_ROW_KEY_BYTES = 64 * 1024;
export const MAX_STATE_ROW_VALUE_BYTES = 64 * 1024 * 1024;

/** Calls of `changeMembership` that wait at one node. */
export const MAX_MEMBERSHIP_REQUESTS = 16;

/**
 * A node that is not a member according to the local log stays connected for this many election timeouts. A removed
 * node can then learn of its removal, and a node that a peer reported can show that it is the leader.
 */
export const OTHER_PEER_ELECTION_TIMEOUTS = 4;

/** Bytes of rows passed to the state machine in one step of a restore. A single larger row is passed alone. */
export const RESTORE_PAGE_BYTES = 64 * 1024;

/** Bounds of the exponential backoff between attempts to save a checkpoint. */
export const CHECKPOINT_RETRY_MIN_MS = 100;
export const CHECKPOINT_RETRY_MAX_MS = 10_000;

/**
 * While a checkpoint cannot be saved, the node may apply this many times `CheckpointOptions.everyBytes` after it (512
 * MiB by default), all of which the log keeps in memory. It then stops participating until the checkpoint is saved.
 */
export const MAX_CHECKPOINTS_BEHIND = 8;

/** Pending calls of `checkpoint` at one node, and their timeout, which allows for a slow database and many changes. */
export const MAX_CHECKPOINT_REQUESTS = 16;
export const CHECKPOINT_REQUEST_TIMEOUT_MS = 60_000;
/** Failed saves in a row after which an urgent request is refused. */
export const CHECKPOINT_REQUEST_MAX_FAILURES = 3;

/** Calls of `waitForApplied` and reads that wait for the state machine. */
export const MAX_APPLIED_WAITERS = 65_536;

/**
 * How often an idle process checks whether another process has claimed its store. Until it finds out, it keeps
 * acknowledging a leader that the newer process may no longer follow.
 */
export const CLAIM_CHECK_INTERVAL_MS = 500;
export const RELOAD_BACKOFF_MIN_MS = 20;
export const RELOAD_BACKOFF_MAX_MS = 2_000;

/** How long `stop` waits for a store call in flight. */
export const STOP_STORE_WAIT_MS = 5_000;

/** Timers are never armed shorter: a deadline that does not move must not become a busy loop. */
export const MIN_TIMER_DELAY_MS = 1;

/** Interval, in heartbeats, at which a node that waits for admission asks its peers for a verdict. */
export const ADMISSION_ASK_HEARTBEATS = 4;

/** After a majority has accepted a node's store, the node waits this many heartbeats for the remaining verdicts. */
export const ADMISSION_GRACE_HEARTBEATS = 2;

/**
 * How long a sole voter waits for its configured peers to object to its store before it proceeds alone. Long enough for
 * them to connect.
 */
export const ADMISSION_LONE_GRACE_MS = 3_000;

/** How long a sole initial member waits for callers before it creates a cluster. Members redial every 500 ms. */
export const ADMISSION_CALLERS_MS = 1_500;

/** Interval, in election timeouts, at which a node that has lost its data asks the leader to release it. */
export const RELEASE_ASK_ELECTION_TIMEOUTS = 0.5;

/** How many of its latest claims a store records. A peer looks among them for the claim that it last saw. */
export const MAX_REMEMBERED_CLAIMS = 64;

/**
 * How many claims with which the node was admitted are retained in addition. Peers know the store by these, and a crash
 * loop or repeated reloads would otherwise push them out of the latest claims.
 */
export const MAX_KEPT_CLAIMS = 16;

/** How often a node reports its store's term and last index to its peers, if they have changed. */
export const STORE_CLAIM_INTERVAL_MS = 1_000;

/** How often a node saves a peer's term and last index. A new store or claim is saved at once. */
export const PEER_RECORD_SAVE_INTERVAL_MS = 60_000;

/** How often a leader has the nodes compare their states, while entries are applied. */
export const STATE_HASH_INTERVAL_MS = 1_000;

/** State hash comparisons in progress at one node. A lagging node may have this many ahead of it. */
export const MAX_STATE_HASH_ROUNDS = 8;

/** Minimum interval between warnings about differing state hashes. The observer is told of every mismatch. */
export const STATE_HASH_WARNING_INTERVAL_MS = 60_000;

/** Nodes whose release or promotion a leader tracks. Enough for all possible members, including outgoing ones. */
export const MAX_RELEASES = 32;
