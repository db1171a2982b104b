import type { MigrationInterface, QueryRunner } from 'typeorm';
import { LOCK_REQUESTS } from './1766500000000-add-lock-views.js';

/**
 * Shows a timed hold as held, although its key is attached to another lease, as in a lock delay. Only views change, and
 * they keep their columns, so earlier releases still open the store.
 */
export class ShowTimedHolds1766700000000 implements MigrationInterface {
  readonly name = 'ShowTimedHolds1766700000000';

  async up(runner: QueryRunner): Promise<void> {
    await runner.query(REQUESTS.replace(IS_MOVED, `${IS_MOVED} AND ${HAS_DELAY}`));
    await runner.query(LEASES);
  }

  /** `leases` shows the rows of earlier releases as before. */
  async down(runner: QueryRunner): Promise<void> {
    await runner.query(REQUESTS);
  }
}

const REQUESTS = LOCK_REQUESTS.replace('CREATE VIEW', 'CREATE OR REPLACE VIEW');
const IS_MOVED = 'r.attached_to <> r.lease';
const HAS_DELAY = 'latchkey.number_at(r.value, 40) > 0';

/** The row of a timed hold's lease has one more byte. */
const LEASES = String.raw`
  CREATE OR REPLACE VIEW latchkey.leases AS
  SELECT encode(substring(r.key FROM 2), 'hex') AS lease, latchkey.number_at(r.value, 0) AS ttl_ms,
         CASE WHEN octet_length(r.value) >= 16 THEN latchkey.number_at(r.value, 8) END AS remaining_ttl_ms
  FROM latchkey.state_row r
  WHERE r.generation = (SELECT generation FROM latchkey.checkpoint) AND r.key >= '\x02' AND r.key < '\x03'`;
