import type { MigrationInterface, QueryRunner } from 'typeorm';
import { historyView, OWNER, presentView, toReader } from './1765400000000-create-views.js';

/**
 * Shows every lock kind in `locks` and `lock_history`, whose columns stay as they are, and adds `lock_requests` and
 * `lock_holds`. Only views change, so Latchkey 0.1 still opens the store.
 */
export class AddLockViews1766500000000 implements MigrationInterface {
  readonly name = 'AddLockViews1766500000000';

  async up(runner: QueryRunner): Promise<void> {
    for (const view of [LOCK_VERSION, LOCK_REQUESTS, LOCK_HOLDS, LOCKS, LOCK_HISTORY]) await runner.query(view);
    await runner.query(toReader(['GRANT SELECT ON latchkey.lock_requests, latchkey.lock_holds TO latchkey_reader']));
  }

  async down(runner: QueryRunner): Promise<void> {
    for (const view of [presentView('locks', 'locks', OWNER('q')), historyView('lock_history', 'locks', OWNER('i'))])
      await runner.query(view.replace('CREATE VIEW', 'CREATE OR REPLACE VIEW'));
    await runner.query('DROP VIEW latchkey.lock_holds, latchkey.lock_requests, latchkey.lock_version');
  }
}

const NEVER = '9223372036854775807';
const CURRENT_ROW = 'r.generation = (SELECT generation FROM latchkey.checkpoint)';
/** Captures name, lease and caller. */
const LOCK_KEY = `'^locks/(.+)/([0-9a-f]{1,16})(?:[.]([A-Za-z0-9_-]+))?$'`;
const KEY_PARTS = `latchkey.text_of(decode(parts[1], 'escape')) COLLATE "C" AS name, lpad(parts[2], 16, '0') AS lease, parts[3] AS caller`;

/**
 * SQL for a number in a row of section 10 or 11 (libs/state-machine/src/rows/state-rows.ts). It is 0 past the end of
 * the row, and null if there is no row.
 */
const numberAt = (offset: number): string => `latchkey.number_at(r.value, ${offset})`;
const timeAt = (offset: number): string => `to_timestamp(nullif(${numberAt(offset)}, 0) / 1000.0)`;
const MODE_AND_WEIGHT = `CASE ${numberAt(16)} WHEN 1 THEN 'shared' WHEN 2 THEN 'semaphore' ELSE 'exclusive' END AS mode,
  greatest(${numberAt(24)}, 1) AS weight`;

const LOCK_VERSION = `
  CREATE VIEW latchkey.lock_version AS
  SELECT ${KEY_PARTS},
         v.lease AS attached_to, v.key_bytes, v.value_bytes, v.create_revision, v.revision, v.updated_at,
         v.next_revision, v.next_updated_at
  FROM latchkey.visible_version v, regexp_match(encode(v.key_bytes, 'escape'), ${LOCK_KEY}) AS parts
  WHERE substring(v.key_bytes FROM 1 FOR 6) = 'locks/' AND v.lease IS NOT NULL
    AND (parts[3] IS NOT NULL OR parts[2] IN (v.lease, ltrim(v.lease, '0')))`;

/** A key with a caller stands in the queue only if it has an entry row, which also tells whether it was granted. */
export const LOCK_REQUESTS = String.raw`
  CREATE VIEW latchkey.lock_requests AS
  SELECT r.name,
         CASE WHEN r.attached_to <> r.lease THEN 'delayed' WHEN r.granted THEN 'held' ELSE 'waiting' END AS state,
         r.place AS position, ${MODE_AND_WEIGHT}, greatest(${numberAt(32)}, 1) AS permits,
         coalesce(${numberAt(40)}, 0) AS lock_delay_ms, ${OWNER('r')}, r.lease, r.caller,
         r.create_revision AS fencing_token, r.updated_at,
         CASE WHEN r.granted THEN coalesce(${numberAt(0)}, r.create_revision) END AS held_from_revision,
         CASE WHEN r.granted THEN coalesce(${timeAt(8)}, r.updated_at) END AS held_from
  FROM (
    SELECT v.*, r.value, row_number() OVER queue - 1 AS place,
           CASE WHEN v.caller IS NULL THEN row_number() OVER queue = 1 ELSE ${numberAt(0)} > 0 END AS granted
    FROM latchkey.lock_version v
    LEFT JOIN latchkey.state_row r ON ${CURRENT_ROW} AND r.key = '\x0a'::bytea || v.key_bytes
    WHERE v.next_revision IS NULL AND (v.caller IS NULL OR r.key IS NOT NULL)
    WINDOW queue AS (PARTITION BY v.name ORDER BY v.create_revision)
  ) r`;

export const LOCK_HOLDS = String.raw`
  CREATE VIEW latchkey.lock_holds AS
  SELECT ${KEY_PARTS}, ${MODE_AND_WEIGHT}, ${OWNER('r')},
         ${numberAt(32)} AS fencing_token, ${numberAt(0)} AS held_from_revision, ${timeAt(8)} AS held_from,
         ${numberAt(40)} AS held_until_revision, ${timeAt(48)} AS held_until,
         (ARRAY['released', 'forced', 'expired', 'revoked'])[${numberAt(56)}::integer + 1] AS end_reason
  FROM (
    SELECT r.value, substring(r.value FROM 73 + ${numberAt(64)}::integer) AS value_bytes,
           regexp_match(encode(substring(r.value FROM 73 FOR ${numberAt(64)}::integer), 'escape'), ${LOCK_KEY}) AS parts
    FROM latchkey.state_row r
    WHERE ${CURRENT_ROW} AND r.key >= '\x0b' AND r.key < '\x0c'
    OFFSET 0 -- Keeps a query's conditions from being evaluated on rows of other sections.
  ) r
  UNION ALL
  SELECT name, lease, caller, mode, weight, owner, fencing_token, held_from_revision, held_from, NULL, NULL, NULL
  FROM latchkey.lock_requests WHERE state = 'held'`;

const LOCKS = `
  CREATE OR REPLACE VIEW latchkey.locks AS
  SELECT name, state = 'held' AS holds, position, owner, lease, fencing_token, updated_at FROM latchkey.lock_requests`;

/**
 * A plain lock holds once every earlier entry, of whatever kind, has left. The other kinds come from the recorded
 * holds.
 */
const LOCK_HISTORY = `
  CREATE OR REPLACE VIEW latchkey.lock_history AS
  SELECT i.name, ${OWNER('i')}, i.lease, i.create_revision AS fencing_token, i.entered_at,
         greatest(i.before[1], i.create_revision) AS held_from_revision,
         CASE WHEN i.before[1] >= i.create_revision THEN to_timestamp(i.before[2] / 1000.0) ELSE i.entered_at END AS held_from,
         i.left_revision AS held_until_revision, i.left_at AS held_until,
         greatest(i.before[1], i.create_revision) > (SELECT compacted_revision FROM latchkey.compaction) AS start_is_exact
  FROM (
    SELECT m.*,
           max(ARRAY[coalesce(m.left_revision, ${NEVER}), coalesce(round(extract(epoch FROM m.left_at) * 1000)::bigint, 0)])
             OVER (PARTITION BY m.name ORDER BY m.create_revision ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS before
    FROM (
      SELECT v.name, v.lease, v.caller, v.create_revision,
             (array_agg(v.value_bytes ORDER BY v.revision DESC))[1] AS value_bytes,
             (array_agg(v.updated_at ORDER BY v.revision))[1] AS entered_at,
             (array_agg(v.next_revision ORDER BY v.revision DESC))[1] AS left_revision,
             (array_agg(v.next_updated_at ORDER BY v.revision DESC))[1] AS left_at
      FROM latchkey.lock_version v
      GROUP BY v.name, v.key_bytes, v.lease, v.caller, v.create_revision
    ) m
  ) i
  WHERE i.caller IS NULL AND greatest(i.before[1], i.create_revision) < coalesce(i.left_revision, ${NEVER})
  UNION ALL
  SELECT name, owner, lease, fencing_token, CASE WHEN held_from_revision = fencing_token THEN held_from END,
         held_from_revision, held_from, held_until_revision, held_until, true
  FROM latchkey.lock_holds WHERE caller IS NOT NULL`;
