/** `apply` enforces the limits in this file, so they must be equal on every node and can never change. */
export const MAX_TRANSACTION_OPERATIONS = 128;
export const MAX_TRANSACTION_DEPTH = 32;
/** Comparisons and operations of a whole transaction tree, all branches counted. */
export const MAX_TRANSACTION_TREE_OPERATIONS = 1_024;
/** Records that one command may compare or return. Equal to the limit of a range read. */
export const MAX_READ_RECORDS = 10_000;
/** Total size of those records, counted as in `outcomeBytes`. A value counts only if it is compared or returned. */
export const MAX_READ_BYTES = 16 * 1024 * 1024;
export const MAX_KEY_BYTES = 512;
export const MAX_VALUE_BYTES = 512 * 1024;
/** Outcomes cached per session, and so the number of unacknowledged writes that a client may have in flight. */
export const MAX_SESSION_OUTCOMES = 4_096;
/** Bytes of records (previous versions, ranges) in the outcomes kept for one session, by `outcomeBytes`. */
export const MAX_SESSION_OUTCOME_BYTES = 16 * 1024 * 1024;
/**
 * As above, for all sessions together and including the records' keys. Beyond it, the largest sessions lose their
 * cached outcomes that contain records. Without it, a hundred sessions could produce a checkpoint of gigabytes.
 */
export const MAX_ALL_SESSIONS_OUTCOME_BYTES = 128 * 1024 * 1024;
/**
 * How far below that limit an eviction brings the total. Large enough that the sessions rarely need sorting. A larger
 * value could evict hundreds of thousands of small outcomes at once, which stalls all nodes at the same entry.
 */
export const FORGOTTEN_OUTCOME_BYTES = 8 * 1024 * 1024;
/** Outcomes kept for idempotency keys, oldest dropped first. */
export const MAX_IDEMPOTENCY_KEYS = 10_000;
/** Bytes of records in the outcomes kept for idempotency keys, oldest dropped first. */
export const MAX_IDEMPOTENCY_OUTCOME_BYTES = 64 * 1024 * 1024;
export const MAX_IDEMPOTENCY_KEY_LENGTH = 128;
export const MAX_LEASES = 100_000;
/** No timed hold starts at this many leases, so that a client can still get the session that it needs to release one. */
export const MAX_LEASES_FOR_HOLDS = 90_000;
/** Ids of ended leases that are remembered, so that none of them is granted again; oldest forgotten first. */
export const MAX_ENDED_LEASES = 16_384;
export const MIN_LEASE_TTL_MS = 100;
export const MAX_LEASE_TTL_MS = 24 * 60 * 60 * 1000;
/** What a record counts against the quota besides its key and value. A small key takes about 200 bytes of heap. */
export const RECORD_OVERHEAD_BYTES = 256;
