// What a request may carry, for the server and its clients alike. A node refuses more before anything is replicated. The state machine
// has its own bounds for some of these: they are part of the log's format and never change, while these may be lowered.

export const MAX_KEY_BYTES = 512;
/** A lock's key is `elections/` + name + `/` + lease id, and must fit in a key. */
export const MAX_QUEUE_NAME_BYTES = 480;
/** Default of `LATCHKEY_MAX_VALUE_BYTES`, and the most that it can be set to. */
export const MAX_VALUE_BYTES = 512 * 1024;
/** Owner metadata of a lock, as JSON text. */
export const MAX_OWNER_CHARACTERS = 4_096;
export const MAX_TXN_OPERATIONS = 128;
/** Comparisons and operations of a transaction and all that are nested in it, whichever branch runs. */
export const MAX_TXN_TREE_OPERATIONS = 1_024;
export const MAX_TXN_DEPTH = 32;
export const MIN_LEASE_TTL_MS = 100;
export const MAX_LEASE_TTL_MS = 24 * 60 * 60 * 1000;
export const MAX_WAIT_MS = 24 * 60 * 60 * 1000;
/** `Idempotency-Key`: visible ASCII. */
export const MAX_IDEMPOTENCY_KEY_CHARACTERS = 128;

/** Fencing tokens that one keepalive may ask about. */
export const MAX_KEEPALIVE_TOKENS = 10_000;
/** Fencing tokens that one acquire may name as held. */
export const MAX_HELD_TOKENS = 64;
/** Holders that the response to a traced acquire names. */
export const MAX_BLOCKERS = 16;
export const MAX_LOCK_NAMES = 256;
export const MAX_PERMITS = 1_000_000;
export const MAX_LOCK_DELAY_MS = 60_000;

/** Settings that one change, import or rollback may write. */
export const MAX_CHANGE_KEYS = 10_000;
/** Their keys and values together: a change is one log entry. */
export const MAX_CHANGE_BYTES = 1_280 * 1024;
export const MAX_CONFIG_FILE_BYTES = 1_536 * 1024;
export const MAX_SCHEMA_BYTES = 64 * 1024;
export const MAX_AUTHOR_BYTES = 128;
export const MAX_COMMENT_BYTES = 1_024;
export const MAX_KEPT_VERSIONS = 1_000;
export const MAX_FILE_NAME_BYTES = 4_096;
/** It becomes a part of a comment. */
export const MAX_SYNC_FILE_NAME_BYTES = 255;
/** Files of settings in one folder. */
export const MAX_SYNC_FILES = 200;
/** The files and schemas of one request: as much as the largest file with its schema. */
export const MAX_SYNC_FOLDER_BYTES = 1_600 * 1024;
export const MAX_SOURCE_BYTES = 128;
/** YAML documents that one import may select. */
export const MAX_DOCUMENTS = 100;
export const MAX_REVEALED_SECRETS = 1_000;
/** Of `If-Match` and `If-None-Match` together. */
export const MAX_PRECONDITION_REVISIONS = 64;
export const MAX_LAYERS = 16;

export const MAX_GRANTS_PER_ROLE = 128;
export const MAX_TOKEN_TTL_MS = 3_650 * 24 * 60 * 60 * 1000;
export const MAX_CLIENT_NAME_CHARACTERS = 128;

export const MAX_HOST_BYTES = 255;
export const MAX_VERSION_BYTES = 64;
export const MAX_LISTED_INSTANCES = 1_000;
export const MAX_LABELS = 16;
export const MAX_LABEL_NAME_BYTES = 64;
export const MAX_LABEL_VALUE_BYTES = 128;

/** Why an instance rejected a value. */
export const MAX_REASON_BYTES = 512;
/** Of the paths in an instance's answer to a check, for each kind of finding. */
export const MAX_FINDINGS_BYTES = 2_048;
/** A plan's request stays open while the instances answer. */
export const MAX_PLAN_TIMEOUT_MS = 60_000;
export const MAX_ROLLOUT_STAGES = 16;
export const DEFAULT_BAKE_MS = 60_000;
export const MAX_BAKE_MS = 24 * 60 * 60 * 1000;
export const DEFAULT_ROLLOUT_TIMEOUT_MS = 10_000;
/**
 * How long a client waits for running instances to apply a promoted change. Only an instance knows its `hookTimeoutMs`, after which
 * it rejects the value itself, so this limit is for a process that hangs.
 */
export const PROMOTION_APPLY_TIMEOUT_MS = 300_000;
/** The longest that a plain write waits for its readers. With the write itself, it stays below 2 seconds. */
export const MAX_WRITE_WAIT_MS = 1_500;
/** A canary reports its health about once a second. */
export const MIN_ROLLOUT_TIMEOUT_MS = 2_000;
export const MAX_ROLLOUT_TIMEOUT_MS = 60 * 60 * 1000;
