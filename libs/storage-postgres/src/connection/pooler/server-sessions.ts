import type { ClientBase } from 'pg';
import { STORE_ROW } from '../../schema-names.js';
import { withTimeout } from '../pg-internals.js';
import { MARK_CLASS, markOf, sessionNames } from './session-names.js';
import type { SessionLocator } from './session-setup.js';

export type ServerSession = {
  readonly pid: number;
  readonly description: string;
  /** Whether a process of this node opened it. */
  readonly isOwn: boolean;
  /** Whether the watched session waits for it, directly or behind others. */
  readonly isBlocker: boolean;
  /** Identifies a wait for the session's client. Null if the server is at work, or does not show this role the state. */
  readonly clientWait: string | null;
  /** How long it has been idle in a transaction, or null. */
  readonly idleMs: number | null;
};

const CLIENT_WAIT = `
  CASE WHEN wait_event IN ('ClientRead', 'ClientWrite') THEN pid || ' ' || extract(epoch FROM state_change) END`;

const hasLock = (condition: string): string => `pid IN (SELECT pid FROM locks WHERE ${condition})`;

/** The session of the locator in $1. A shared one serves its connection only until the transaction ends. */
const LOCATED = `
  pg_stat_activity WHERE pid::text = $1 OR (starts_with($1, '/*') AND state <> 'idle' AND strpos(query, $1) > 0)`;

const SESSIONS = `
  WITH RECURSIVE blockers (pid) AS (
    SELECT unnest(pg_blocking_pids(pid)) FROM ${LOCATED}
    UNION SELECT unnest(pg_blocking_pids(pid)) FROM blockers),
  locks AS (SELECT * FROM pg_locks WHERE pid IS NOT NULL)
  SELECT pid,
         format('pid %s (%s)', pid, concat_ws(', ', nullif(application_name, ''), 'role ' || usename, state)) AS description,
         application_name = ANY ($2) OR
           ${hasLock(`locktype = 'advisory' AND objsubid = 2 AND classid = ${MARK_CLASS} AND objid = ANY ($3)`)} AS "isOwn",
         pid IN (SELECT pid FROM blockers) AS "isBlocker",
         ${CLIENT_WAIT} AS "clientWait",
         CASE WHEN state = 'idle in transaction' THEN 1000 * extract(epoch FROM now() - state_change)::float8 END AS "idleMs"
  FROM pg_stat_activity
  WHERE datname = current_database() AND pid NOT IN (SELECT pid FROM ${LOCATED}) AND EXISTS (SELECT FROM blockers)
  ORDER BY pid`;

const END_SESSION = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${CLIENT_WAIT} = $1`;
/** Postgres truncates an `application_name` to this length. */
const MAX_NAME_LENGTH = 63;
/** The link may drop these queries too, and a new connection is then the quickest way on. */
const CHECK_TIMEOUT_MS = 3_000;

/** Returns the `clientWait` of one session. One that has ended, or is back in its pool, waits for ever. */
export async function clientWaitOf(client: ClientBase, locator: SessionLocator): Promise<string | null> {
  const query = { text: `SELECT ${CLIENT_WAIT} AS wait FROM ${LOCATED}`, values: [locator] };
  const { rows } = await client.query<{ readonly wait: string | null }>(withTimeout(query, CHECK_TIMEOUT_MS));
  return rows[0] === undefined ? 'ended' : rows[0].wait;
}

/** Returns the database's other sessions if the located one waits for a lock, and none otherwise. */
export async function sessionsAround(
  client: ClientBase,
  locator: SessionLocator,
  nodeId: string,
): Promise<readonly ServerSession[]> {
  const names = sessionNames(nodeId);
  const shownNames = names.map((name) => name.slice(0, MAX_NAME_LENGTH));
  const query = { text: SESSIONS, values: [locator, shownNames, names.map(markOf)] };
  return (await client.query<ServerSession>(withTimeout(query, CHECK_TIMEOUT_MS))).rows;
}

/**
 * Ends the session that is still in `clientWait`, which rolls back its transaction. The conditions are part of the
 * statement, because this process may have been paused since it saw the session.
 * @param owner must still have the claim; null for a process that has yet to make its first
 */
export async function endSession(client: ClientBase, clientWait: string, owner: string | null): Promise<void> {
  if (owner === null) await client.query(END_SESSION, [clientWait]);
  else await client.query(`${END_SESSION} AND EXISTS (SELECT FROM ${STORE_ROW} AND owner = $2)`, [clientWait, owner]);
}
