/**
 * The checkpoint format: the replicated state as rows with binary keys and values. Rows are stored in databases, sent
 * to other nodes and queried with SQL, so any change to this layout needs a new `ROW_FORMAT`.
 *
 * Numbers are big-endian and unsigned, so key order equals numeric order. A lease id takes 8 bytes. The first byte of a
 * key is the section, and "Key" below describes the rest. Fields are given as `offset name (size in bytes)`. Offsets
 * count from 0 (SQL's `substring` counts from 1). Values marked internal are read only by the state machine.
 *
 * - 1, meta. Key: empty (one row).
 *   Value: 0 `ROW_FORMAT` (1), 1 applied index (8), 9 its term (8), 17 revision (8), 25 compacted revision (8), 33
 *   lanes of the state hash (4 + 4). Format 2 adds: 41 `readableFrom` (8). Format 3, from cluster version 9 on, adds
 *   to that: 49… the revisions before and after each jump (8 + 8).
 * - 2, lease. Key: lease id (8).
 *   Value: 0 TTL in ms (8), 8 remaining TTL in ms (8, or missing). The lease of a timed hold ends with the byte 1.
 * - 3, ended lease. Key: number (8), oldest lowest.
 *   Value: 0 lease id (8).
 * - 4, version of a key. Key: modRevision (8), bytes of the key.
 *   Value: 0 flags (1; the value 1 marks a deletion), 1 position in its revision (4), 5 updatedAtMs (8).
 *   Unless a deletion: 13 createRevision (8), 21 version (8), 29 lease id (8, zeros for none), 37 bytes of the value.
 * - 5, session. Key: lease id (8).
 *   Value: 0 acknowledged through (8). There is no row while that is 0.
 * - 6, session outcome. Key: lease id (8), sequence (8), part (2).
 *   Value (internal): one part of an outcome.
 * - 7, idempotency key. Key: number (8), oldest lowest; part (2).
 *   Value (internal): one part of the command's hash, the idempotency key and the outcome.
 * - 8, cluster. Key: empty (one row, from cluster version 5 on).
 *   Value: 0 cluster version (1), 1 quota in bytes (8), 9 history id (8, zeros for none).
 * - 10, lock entry. Key: bytes of the queue key.
 *   Value, 8 bytes each: 0 revision of the grant (0 while waiting), 8 its time in ms. A `LockRequest` adds: 16 mode, 24
 *   weight, 32 permits, 40 delay in ms, 48 number of locks, 56… tokens of its call chain.
 *   From cluster version 9 on, a mode of 100 or more is the TTL in ms of a timed lock.
 * - 11, finished hold. Key: number (8), oldest lowest.
 *   Value, 8 bytes each: 0 to 24 as in section 10, 32 fencing token, 40 revision of the end, 48 its time in ms,
 *   56 reason, 64 length of the queue key. From 72: that key, then its value.
 * - 16, setting version. Key: modRevision (8), bytes of the key.
 *   Value (internal): see `config/setting-version.ts`.
 * - 17, retention. Key: `config/<namespace>/`, or `*`.
 *   Value (internal): see `config/config-history.ts`.
 * - 18, schema. Key: `0` (active) or `1` (candidate), then the prefix; empty for the revision counter.
 *   Value (internal): see `config/config-schemas.ts`.
 * - 19, instance. Key: id of a live or ended lease (8).
 *   Value: see `instances/instance.ts`.
 * - 20, reader. Key: lease id and reader number, as text.
 *   Value (internal): see `rollouts/readers.ts`.
 * - 21 to 23, roll-out. Key: its id, then the number of a write or the lease id of a participant, as text.
 *   Value (internal): see `rollouts/rollout-rows.ts`.
 * - 24 to 29, access control. Key: the name of a mark, credential, role, lease or audit entry.
 *   Value (internal): see `auth/auth-state.ts`.
 * - 30 and 31, syncs. Key: `config/<namespace>/`; or a source with its length, then the key of a setting.
 *   Value (internal): see `sync/claims.ts`.
 * - 32 and 33, logins and their audit entries, from cluster version 10 on. Keys and values as in sections 25 and 28.
 *
 * Values in sections 6 and 7 can be large. They start with their length, and are split into parts of at most
 * `MAX_PART_BYTES`.
 *
 * A version's position is the order in which its revision wrote it. It is valid only for revisions whose events can
 * still be read: those above the compacted revision or, in format 2, above `readableFrom`. Otherwise it is arbitrary.
 *
 * A checkpoint may be written some time after it was captured. It then omits versions that later entries have
 * compacted, which is safe because a restore is followed by replaying those entries. Such a checkpoint has format 2,
 * and `readableFrom` is the oldest revision whose versions are complete.
 *
 * Compacted versions keep their rows until the sweep frees them, and a restore derives the remaining sweep work from
 * the rows. The order of queues, the keys of each lease and the indexes are derived from the versions and have no rows.
 *
 * The newest version of every key, from a table `rows (key bytea, value bytea)`:
 *
 *     SELECT DISTINCT ON (substring(r.key FROM 10)) substring(r.key FROM 10) AS name,
 *            substring(r.value FROM 38) AS content,
 *            ('x' || encode(substring(r.key FROM 2 FOR 8), 'hex'))::bit(64)::bigint AS mod_revision,
 *            get_byte(r.value, 0) = 1 AS deleted
 *       FROM rows r WHERE get_byte(r.key, 0) = 4 ORDER BY substring(r.key FROM 10), r.key DESC
 */
export const ROW_FORMAT = 1;
export const ROW_FORMAT_WITH_READABLE_FROM = 2;
export const ROW_FORMAT_WITH_GAPS = 3;

/** Sections are restored in this order: a lease before its session, and a session before its outcomes. */
export const SECTIONS = {
  meta: 1,
  leases: 2,
  endedLeases: 3,
  versions: 4,
  sessions: 5,
  sessionOutcomes: 6,
  idempotencyKeys: 7,
  cluster: 8,
  lockEntries: 10,
  lockHolds: 11,
  settingVersions: 16,
  configRetentions: 17,
  configSchemas: 18,
  instances: 19,
  readers: 20,
  rollouts: 21,
  rolloutWrites: 22,
  rolloutParticipants: 23,
  authMarks: 24,
  credentials: 25,
  roles: 26,
  leaseOwners: 27,
  administrationAudit: 28,
  dataAudit: 29,
  syncHeads: 30,
  syncClaims: 31,
  logins: 32,
  loginAudit: 33,
} as const;

export type StateRow = { readonly key: Uint8Array; readonly value: Uint8Array };

/** A row to write, or to delete if `value` is null. */
export type StateRowChange = { readonly key: Uint8Array; readonly value: Uint8Array | null };

/** Pages of changed rows, encoded on demand. Keys are unique and in no defined order. Can be iterated repeatedly. */
export type StateChanges = Iterable<readonly StateRowChange[]> & {
  /** Estimates how many rows would be omitted if later entries compacted them before the first iteration. */
  readonly passingCount: () => number;
};
