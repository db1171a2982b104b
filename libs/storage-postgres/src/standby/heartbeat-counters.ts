// Behind a pooler, a heartbeat is the value of a sequence, which leaves no dead tuples either. The upper half says whose
// it is, and the lower half is the time. See docs/internals/decisions/0046-shared-sessions.md.
import { HEARTBEAT_LOCK } from '../connection/pooler/session-names.js';
import { IDENTITY_TABLE, PROCESS_TABLE, SCHEMA } from '../schema-names.js';

const PREFIX = 'heartbeat_';
const HALF = 2 ** 32;
const STAMP_RANGE = 2 ** 31 - 1;
/** Keeps the oids of a database and of a table from cancelling out. */
const OID_FACTOR = 65_599;
/** Longer than the others wait for any process. A wrong clock costs its process a reconnection. */
const REUSE_AFTER_MS = 60_000;

/** In half milliseconds, and even, which leaves the lowest bit for a signal. */
const NOW = `(extract(epoch FROM clock_timestamp()) * 1000)::bigint * 2 % ${HALF}`;

/**
 * SQL for the upper half of the counter of a heartbeat key; never 0. It differs after a restart, on a replica and in
 * any copy, so a heartbeat ends there as an advisory lock does.
 */
const stampOf = (key: string): string => `
  (1 + (${key} + (extract(epoch FROM pg_postmaster_start_time()) * 1e6)::bigint + '${PROCESS_TABLE}'::regclass::oid::bigint
        + ${OID_FACTOR} * (SELECT oid::bigint FROM pg_database WHERE datname = current_database())) % ${STAMP_RANGE})`;

const COUNTERS = `
  (SELECT format('%I.%I', schemaname, sequencename) AS name, last_value / ${HALF} AS stamp, last_value % ${HALF} AS beat_at
   FROM pg_sequences WHERE schemaname = '${SCHEMA}' AND sequencename ~ '^${PREFIX}') AS counter`;

/** SQL for a table of `heartbeat_key` and `counted`, the heartbeat. */
export const COUNTED_HEARTBEATS = `
  SELECT heartbeat_key, max(beat_at) AS counted
  FROM ${PROCESS_TABLE} JOIN ${COUNTERS} ON stamp = ${stampOf('heartbeat_key')} GROUP BY heartbeat_key`;

/** SQL that advances the counter of the key in $2, with the signal in $3. It is null if the key has none. */
export const ADVANCE_COUNTER = `
  (SELECT max(setval(name, stamp * ${HALF} + ${NOW} + $3::integer)) FROM ${COUNTERS} WHERE stamp = ${stampOf('$2::integer')})`;

/** Ends the heartbeat of the key in $1. */
export const RELEASE_COUNTER = `SELECT setval(name, 1) FROM ${COUNTERS} WHERE stamp = ${stampOf('$1::integer')}`;

/**
 * SQL for the grants that let each reader of the roster read the counters. Any deploy can add a counter, and `pg_dump`
 * fails on a sequence that its role cannot read.
 */
const MISSING_GRANTS = `
  SELECT format('GRANT SELECT ON SEQUENCE %s TO %s', counter.oid::regclass, CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
  FROM pg_class AS counter, LATERAL (
    SELECT grantee, privilege_type FROM aclexplode((SELECT relacl FROM pg_class WHERE oid = '${PROCESS_TABLE}'::regclass))
    EXCEPT SELECT grantee, privilege_type FROM aclexplode(relacl)) AS missing
  WHERE relnamespace = '${SCHEMA}'::regnamespace AND relkind = 'S' AND relname ~ '^${PREFIX}'
    AND privilege_type = 'SELECT' AND grantee <> relowner AND pg_has_role(relowner, 'USAGE')`;

/**
 * Statements that list a process and give it a counter: the one that it had, a free one or a new one. Send them as one
 * message, so that a process that freezes cannot keep the lock. `pg_stat_statements` keeps an entry for each text of a DO
 * block, so the block reads the key from a setting.
 * @param publish writes the row with this key
 */
export function takeCounter(key: number, publish: string): string {
  return `
    SELECT pg_advisory_xact_lock(${HEARTBEAT_LOCK});
    ${publish};
    SELECT set_config('latchkey.heartbeat_key', '${key}', true);
    DO $$
    DECLARE
      own_key bigint := current_setting('latchkey.heartbeat_key');
      own jsonb := (SELECT entry -> 'contact' FROM ${PROCESS_TABLE} WHERE heartbeat_key = own_key LIMIT 1);
      taken text;
      missing_grant text;
    BEGIN
      IF own IS NULL THEN RETURN; END IF;
      SELECT name INTO taken FROM ${COUNTERS} LEFT JOIN ${PROCESS_TABLE} ON stamp = ${stampOf('heartbeat_key')}
      WHERE id IS NULL OR entry -> 'contact' = own
         OR (abs(${NOW} - beat_at) / 2 > ${REUSE_AFTER_MS} AND id IS DISTINCT FROM (SELECT owner FROM ${IDENTITY_TABLE}))
      ORDER BY entry -> 'contact' = own DESC NULLS LAST, name LIMIT 1;
      IF taken IS NULL THEN
        SELECT '${SCHEMA}.${PREFIX}' || min(number) INTO taken FROM generate_series(1, 1 + (SELECT count(*) FROM ${COUNTERS})) AS number
        WHERE '${SCHEMA}.${PREFIX}' || number NOT IN (SELECT name FROM ${COUNTERS});
        EXECUTE format('CREATE SEQUENCE %1$s; ALTER SEQUENCE %1$s OWNER TO %2$s; ALTER SEQUENCE %1$s OWNED BY ${PROCESS_TABLE}.heartbeat_key',
                       taken, (SELECT relowner::regrole FROM pg_class WHERE oid = '${PROCESS_TABLE}'::regclass));
      END IF;
      FOR missing_grant IN ${MISSING_GRANTS} LOOP EXECUTE missing_grant; END LOOP;
      PERFORM setval(taken, ${stampOf('own_key')} * ${HALF} + ${NOW});
    END $$`;
}
