// The origin is one row, with the fingerprints of the database in which the store's history is known to be complete.
import type { Origin, StoreFacts } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { codeOf } from '@latchkey/text';
import { MIGRATION_LOCK } from '../connection/pooler/session-names.js';
import { IDENTITY_TABLE, ORIGIN_TABLE, STORE_ROW, STORE_TABLE } from '../schema-names.js';
import { PLACE, TABLES_FINGERPRINT, WAS_CREATED_IN_PLACE } from './fingerprint.js';
import { send } from '../connection/statements/statement-batch.js';

/** A read of the origin must not wait for long behind the change of its table, which waits for a running dump. */
const ADD_PLACE = `SET LOCAL lock_timeout = 200; ALTER TABLE ${ORIGIN_TABLE} ADD COLUMN IF NOT EXISTS place text`;
const HAS_PLACE = `SELECT FROM pg_attribute WHERE attrelid = '${ORIGIN_TABLE}'::regclass AND attname = 'place'`;
/** A lock that is not available, or a table of another role. */
const CANNOT_ALTER = /^(55P03|42501)$/;

export const ORIGIN_JSON = `
  (SELECT json_build_object('storeId', o.store_id, 'tables', tables, 'server', server, 'firstRevision', first_revision,
                            'place', to_jsonb(o) -> 'place')
   FROM ${ORIGIN_TABLE} AS o)`;

const READ_FACTS = `
  SELECT store_id AS "storeId", owner, current_term::float8 AS term, last_index::float8 AS "lastIndex",
         ${TABLES_FINGERPRINT} AS tables, ${PLACE} AS place, voted_for IS NOT NULL AS "hasLed",
         EXISTS (SELECT FROM ${IDENTITY_TABLE} WHERE lost = 'corrupt') AS "isMarkedLost",
         ${WAS_CREATED_IN_PLACE} AS "wasCreatedInPlace",
         floor(extract(epoch FROM clock_timestamp()) * 1000)::float8 AS "nowMs",
         extract(epoch FROM clock_timestamp() - pg_postmaster_start_time())::float8 * 1000 AS "serverAgeMs",
         ${ORIGIN_JSON} AS origin
  FROM ${STORE_ROW}`;

const writeOriginWith = (hasPlace: boolean): string => `
  WITH owned AS (
    UPDATE ${STORE_TABLE} SET store_id = $4
    WHERE id = 1 AND owner = $1 AND store_id = $2 AND last_index = $3 AND ${PLACE} = $8 RETURNING id)
  INSERT INTO ${ORIGIN_TABLE} SELECT id, $4::text, $5::text, $6::text, $7::bigint${hasPlace ? ', $8' : ''} FROM owned
  ON CONFLICT (id) DO UPDATE SET store_id = $4, tables = $5, server = $6, first_revision = $7${hasPlace ? ', place = $8' : ''}`;

/** Not a migration, because only the store of a cluster's only member needs it. */
export async function createOriginTable(client: ClientBase): Promise<void> {
  if ((await client.query('SELECT WHERE to_regclass($1) IS NULL', [ORIGIN_TABLE])).rowCount === 0) return;
  await client.query(`
    SELECT pg_advisory_xact_lock(${MIGRATION_LOCK});
    CREATE TABLE IF NOT EXISTS ${ORIGIN_TABLE} (
      id smallint PRIMARY KEY CHECK (id = 1),
      store_id text NOT NULL,
      tables text NOT NULL,
      server text NOT NULL,
      first_revision bigint NOT NULL,
      place text)`);
}

/** Null if the store has no row. */
export async function readFacts(client: ClientBase): Promise<StoreFacts | null> {
  return (await send<StoreFacts>(client, READ_FACTS))[0] ?? null;
}

/** Records the origin and gives the store its id, if the store is still as expected. */
export async function writeOrigin(
  client: ClientBase,
  expected: Pick<StoreFacts, 'owner' | 'storeId' | 'lastIndex'>,
  { storeId, tables, server, firstRevision, place }: Origin,
): Promise<boolean> {
  const values = [expected.owner, expected.storeId, expected.lastIndex, storeId, tables, server, firstRevision];
  return (await client.query(writeOriginWith(await addPlace(client)), [...values, place])).rowCount === 1;
}

/** Upgrades the table of Latchkey 0.6. False if that must wait for the next owner, which then has less proof. */
async function addPlace(client: ClientBase): Promise<boolean> {
  if ((await client.query(HAS_PLACE)).rowCount === 1) return true;
  try {
    await client.query(ADD_PLACE);
    return true;
  } catch (error) {
    if (CANNOT_ALTER.test(codeOf(error) ?? '')) return false;
    throw error;
  }
}
