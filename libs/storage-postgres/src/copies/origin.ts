// The origin is one row, with the fingerprints of the database in which the store's history is known to be complete.
import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { MIGRATION_LOCK } from '../connection/session-names.js';
import { IDENTITY_TABLE, ORIGIN_TABLE, STORE_ROW, STORE_TABLE } from '../schema-names.js';
import { TABLES_FINGERPRINT, WAS_CREATED_IN_PLACE, type ServerFingerprint } from './fingerprint.js';

export type Origin = {
  readonly storeId: string;
  readonly tables: string;
  readonly server: string;
  /** The revision at which this history began; 0 for the first. It orders histories. */
  readonly firstRevision: number;
};

export type StoreFacts = {
  readonly storeId: string;
  readonly owner: string | null;
  readonly term: number;
  readonly lastIndex: number;
  readonly tables: string;
  readonly hasLed: boolean;
  readonly isMarkedLost: boolean;
  readonly wasCreatedInPlace: boolean;
  /** The database server's clock. */
  readonly nowMs: number;
  /** Null until the store is first used with standbys. */
  readonly origin: Origin | null;
};

/** A store id by which an operator or a process declares a copy. Every release's tables can hold it. */
const DECLARATION = /^copy(?: above (\d+))?$/;

export const ORIGIN_JSON = `
  (SELECT json_build_object('storeId', o.store_id, 'tables', tables, 'server', server, 'firstRevision', first_revision)
   FROM ${ORIGIN_TABLE} AS o)`;

const READ_FACTS = `
  SELECT store_id AS "storeId", owner, current_term::float8 AS term, last_index::float8 AS "lastIndex",
         ${TABLES_FINGERPRINT} AS tables, voted_for IS NOT NULL AS "hasLed",
         EXISTS (SELECT FROM ${IDENTITY_TABLE} WHERE lost = 'corrupt') AS "isMarkedLost",
         ${WAS_CREATED_IN_PLACE} AS "wasCreatedInPlace",
         floor(extract(epoch FROM clock_timestamp()) * 1000)::float8 AS "nowMs", ${ORIGIN_JSON} AS origin
  FROM ${STORE_ROW}`;

const WRITE_ORIGIN = `
  WITH owned AS (
    UPDATE ${STORE_TABLE} SET store_id = $4 WHERE id = 1 AND owner = $1 AND store_id = $2 AND last_index = $3 RETURNING id)
  INSERT INTO ${ORIGIN_TABLE} SELECT id, $4::text, $5::text, $6::text, $7::bigint FROM owned
  ON CONFLICT (id) DO UPDATE SET store_id = $4, tables = $5, server = $6, first_revision = $7`;

/** Not a migration, so that the store of a node without standbys stays as it is. */
export async function createOriginTable(client: ClientBase): Promise<void> {
  if ((await client.query('SELECT WHERE to_regclass($1) IS NULL', [ORIGIN_TABLE])).rowCount === 0) return;
  await client.query(`
    SELECT pg_advisory_xact_lock(${MIGRATION_LOCK});
    CREATE TABLE IF NOT EXISTS ${ORIGIN_TABLE} (
      id smallint PRIMARY KEY CHECK (id = 1),
      store_id text NOT NULL,
      tables text NOT NULL,
      server text NOT NULL,
      first_revision bigint NOT NULL)`);
}

/** Null if the store has no row. */
export async function readFacts(client: ClientBase): Promise<StoreFacts | null> {
  return (await client.query<StoreFacts>(READ_FACTS)).rows[0] ?? null;
}

/** Records the origin and gives the store its id, if the store is still as expected. @throws LogStoreError fenced */
export async function writeOrigin(
  client: ClientBase,
  expected: Pick<StoreFacts, 'owner' | 'storeId' | 'lastIndex'>,
  { storeId, tables, server, firstRevision }: Origin,
): Promise<void> {
  const values = [expected.owner, expected.storeId, expected.lastIndex, storeId, tables, server, firstRevision];
  if ((await client.query(WRITE_ORIGIN, values)).rowCount === 1) return;
  throw new LogStoreError('fenced', 'the store changed while this process was checking whether it is a copy');
}

/**
 * Durably demands a new history, unless one has begun since. The update moves the store's row, which makes the active
 * process check the store before its next write or confirmation.
 * @returns the store's id now
 */
export async function declareCopy(client: ClientBase, { storeId }: StoreFacts): Promise<string> {
  if (DECLARATION.test(storeId)) return storeId;
  await client.query(`UPDATE ${STORE_TABLE} SET store_id = 'copy' WHERE id = 1 AND store_id = $1`, [storeId]);
  return 'copy';
}

/** The revision that an operator has declared to be above all issued ones, if any. */
export function declaredRevision({ storeId }: StoreFacts): number | null {
  const digits = DECLARATION.exec(storeId)?.[1];
  return digits === undefined ? null : Number(digits);
}

/** Why the store is a copy that no process can vouch for; null if there is no sign of that. */
export function signOfCopy({ storeId, isMarkedLost, tables, origin }: StoreFacts): string | null {
  if (DECLARATION.test(storeId)) return 'an operator or a process has declared it one';
  if (isMarkedLost) return 'a process has found that it lost data';
  if (origin === null) return null;
  if (origin.tables !== tables) return 'its tables were restored or cloned';
  return origin.storeId === storeId ? null : 'its store has another id than before';
}

/** The same for a store that has no origin to compare with. */
export function signOfEarlierCopy(facts: StoreFacts, server: ServerFingerprint): string | null {
  if (!facts.wasCreatedInPlace) return 'its tables were restored before LATCHKEY_STANDBY was set';
  if (facts.term === 0) return null;
  if (!facts.hasLed) return 'it was restored from a backup';
  return server.wasNeverPromoted ? null : 'its server may have been promoted before LATCHKEY_STANDBY was set';
}
