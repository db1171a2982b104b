// Shows a timed hold as held, although its key is attached to another lease, as in a lock delay, and names the end
// reason `maxHoldMs`. This is no migration,
// because a node reads no view: it must start although its role does not own them, or a report is reading them.
import { warnOnce } from '../connection/link/logins.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { LOCK_HOLDS, LOCK_REQUESTS } from './1766500000000-add-lock-views.js';

const MARK = `'Holders and waiters of all kinds of lock'`;
const VIEW = `to_regclass('latchkey.lock_requests')`;
/** An SQL condition. */
export const HAS_OLD_VIEWS = `(${VIEW} IS NOT NULL AND obj_description(${VIEW}, 'pg_class') IS DISTINCT FROM ${MARK})`;

const REQUESTS = LOCK_REQUESTS.replace('CREATE VIEW', 'CREATE OR REPLACE VIEW');
const HOLDS = LOCK_HOLDS.replace('CREATE VIEW', 'CREATE OR REPLACE VIEW').replace(
  `'revoked'`,
  `'revoked', 'maxHoldMs'`,
);
const IS_MOVED = 'r.attached_to <> r.lease';
const HAS_DELAY = 'latchkey.number_at(r.value, 40) > 0';

/** The row of a timed hold's lease has one more byte. */
const LEASES = String.raw`
  CREATE OR REPLACE VIEW latchkey.leases AS
  SELECT encode(substring(r.key FROM 2), 'hex') AS lease, latchkey.number_at(r.value, 0) AS ttl_ms,
         CASE WHEN octet_length(r.value) >= 16 THEN latchkey.number_at(r.value, 8) END AS remaining_ttl_ms
  FROM latchkey.state_row r
  WHERE r.generation = (SELECT generation FROM latchkey.checkpoint) AND r.key >= '\x02' AND r.key < '\x03'`;

/** Replacing a view drops the options that an operator has set, such as `security_invoker`. */
const keepingOptions = (view: string, replacement: string): string => `
  SELECT array_to_string(reloptions, ', ') INTO kept FROM pg_catalog.pg_class WHERE oid = 'latchkey.${view}'::regclass;
  ${replacement};
  IF kept <> '' THEN EXECUTE 'ALTER VIEW latchkey.${view} SET (' || kept || ')'; END IF`;

const UPDATE = `
  DO $update$ DECLARE kept text; BEGIN
    SET LOCAL lock_timeout = '50ms';
    ${keepingOptions('lock_requests', REQUESTS.replace(IS_MOVED, `${IS_MOVED} AND ${HAS_DELAY}`))};
    ${keepingOptions('lock_holds', HOLDS)};
    ${keepingOptions('leases', LEASES)};
    COMMENT ON VIEW latchkey.lock_requests IS ${MARK};
  EXCEPTION WHEN OTHERS THEN NULL;
  END $update$`;

/** The views keep their columns, so earlier releases still open the store. A failure is a warning, and the next start tries again. */
export async function updateViews({ client, url }: StoreConnection): Promise<void> {
  await client.query(UPDATE);
  const { rows } = await client.query<{ readonly isOld: boolean }>(`SELECT ${HAS_OLD_VIEWS} AS "isOld"`);
  if (rows[0]?.isOld === true)
    warnOnce(
      url,
      'could not update the views latchkey.lock_requests, latchkey.lock_holds and latchkey.leases, so SQL may show a timed lock as "delayed", and no end_reason for maxHoldMs; start a process as their owner while no transaction reads them',
    );
}
