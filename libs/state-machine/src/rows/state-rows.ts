/**
 * The replicated state as rows, from a byte string to another. They are kept in a database, sent to other nodes and read
 * by people with SQL, so this is a format: what is written here does not change without another `ROW_FORMAT`.
 *
 * All numbers are big-endian and unsigned, so that rows in the order of their keys are in the order of the numbers. A lease
 * id is its 8 bytes. The first byte of a key is the section. Offsets count from 0 (SQL's `substring` counts from 1).
 *
 * | section            | key after the section byte       | value                                                           |
 * |--------------------|----------------------------------|-----------------------------------------------------------------|
 * | 1 meta             | nothing: one row                 | 0 `ROW_FORMAT` (1 byte), 1 applied index (8), 9 its term (8), 17 revision (8), 25 compacted revision (8), 33 lanes of the state hash (4 + 4); format 2: 41 readable from (8) |
 * | 2 lease            | lease id (8)                     | 0 TTL in ms (8), 8 remaining TTL in ms (8, or missing)           |
 * | 3 ended lease      | number (8), oldest lowest        | 0 lease id (8)                                                   |
 * | 4 version of a key | modRevision (8), bytes of the key | 0 flags (1 byte; 1 = deletion), 1 position in its revision (4), 5 updatedAtMs (8); unless a deletion: 13 createRevision (8), 21 version (8), 29 lease id (8, zeros for none), 37 bytes of the value |
 * | 5 session          | lease id (8)                     | 0 acknowledged through (8); no row while that is 0               |
 * | 6 session outcome  | lease id (8), sequence (8), part (2) | part of an outcome, for the program only                     |
 * | 7 idempotency key  | number (8), oldest lowest; part (2) | part of: hash of the command, key, outcome; for the program only |
 * | 8 cluster          | nothing: one row, from cluster version 5 on | 0 cluster version (1 byte), 1 quota in bytes (8), 9 history id (8, zeros for none) |
 * | 10 lock entry      | bytes of the queue key | 8 bytes each: 0 revision of the grant (0 = waits), 8 its time in ms; for a `LockRequest`: 16 mode, 24 weight, 32 permits, 40 delay in ms, 48 number of locks, 56… tokens of its call chain |
 * | 11 finished hold   | number (8), oldest lowest | 8 bytes each: 0 to 24 as in 10, 32 fencing token, 40 revision of the end, 48 its time in ms, 56 reason, 64 length of the queue key; 72 that key, then its value |
 * | 16 setting version | modRevision (8), bytes of the key | see `config/setting-version.ts`; for the program only |
 * | 17 retention       | `config/<namespace>/`, or `*` | see `config/config-history.ts`; for the program only |
 * | 18 schema          | `0` (active) or `1` (candidate), then the prefix; nothing for the counter | see `config/config-schemas.ts`; for the program only |
 * | 19 instance        | lease id (8), living or ended | see `instances/instance.ts` |
 * | 20 reader          | lease id and number, as text | see `rollouts/readers.ts`; for the program only |
 * | 21 to 23 roll-out  | its id, then the number of a write or the lease id of a participant, as text | see `rollouts/rollout-rows.ts`; for the program only |
 * | 24 to 29 access control | the name of a mark, credential, role, lease or audit entry | see `auth/auth-state.ts`; for the program only |
 *
 * Bytes that may be many (6, 7) begin with their length and are cut into parts of at most `MAX_PART_BYTES`.
 *
 * The position says in which order one revision wrote its keys. It means something only for revisions above the
 * compacted one (format 2: above "readable from"), of which events can still be asked; below it may be anything.
 *
 * A checkpoint that is written later than it was taken leaves out what entries after it have compacted meanwhile; applying these is
 * what comes next. Then its format is 2, and it says from which revision on the versions are complete.
 *
 * Versions are there that compaction has made unreadable, until they are swept: what remains to be swept follows from
 * the rows. The order of queues, the keys of a lease and the indexes follow from the versions and have no rows.
 *
 * The newest version of every key, from a table `rows (key bytea, value bytea)`:
 *
 *     SELECT DISTINCT ON (substring(r.key FROM 10)) substring(r.key FROM 10) AS name, substring(r.value FROM 38) AS content,
 *            ('x' || encode(substring(r.key FROM 2 FOR 8), 'hex'))::bit(64)::bigint AS mod_revision,
 *            get_byte(r.value, 0) = 1 AS deleted
 *       FROM rows r WHERE get_byte(r.key, 0) = 4 ORDER BY substring(r.key FROM 10), r.key DESC
 */
export const ROW_FORMAT = 1;
export const ROW_FORMAT_WITH_READABLE_FROM = 2;

/** Restored in this order: a lease is there before its session, an acknowledgement before the outcomes after it. */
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
} as const;

export type StateRow = { readonly key: Uint8Array; readonly value: Uint8Array };

/** A row that is new or different, or (`value` null) gone. */
export type StateRowChange = { readonly key: Uint8Array; readonly value: Uint8Array | null };

/** In pages, each encoded when it is asked for; no key twice, in no order that means anything. Can be gone through again. */
export type StateChanges = Iterable<readonly StateRowChange[]> & {
  /** How many of the rows are not needed if later entries compact them before the changes are gone through. */
  readonly passingCount: () => number;
};
