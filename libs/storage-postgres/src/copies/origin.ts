// The origin is one row, with the fingerprints of the database in which the store's history is known to be complete.
import { randomUUID } from 'node:crypto';
import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { MIGRATION_LOCK } from '../connection/session-names.js';
import { IDENTITY_TABLE, ORIGIN_TABLE, STORE_ROW, STORE_TABLE } from '../schema-names.js';
import { PLACE, TABLES_FINGERPRINT, WAS_CREATED_IN_PLACE, type ServerFingerprint } from './fingerprint.js';
import { send } from '../connection/statement-batch.js';

export type Origin = {
  readonly storeId: string;
  readonly tables: string;
  readonly server: string;
  /** Null until Latchkey 0.7 has served. Latchkey 0.6 leaves it as it is. */
  readonly place: string | null;
  /** The revision at which this history began; 0 for the first. It orders histories. */
  readonly firstRevision: number;
};

export type StoreFacts = {
  readonly storeId: string;
  readonly owner: string | null;
  readonly term: number;
  readonly lastIndex: number;
  readonly tables: string;
  readonly place: string;
  readonly hasLed: boolean;
  readonly isMarkedLost: boolean;
  readonly wasCreatedInPlace: boolean;
  /** The database server's clock. */
  readonly nowMs: number;
  readonly serverAgeMs: number;
  /** Null until the store is first used with standbys. */
  readonly origin: Origin | null;
};

/** A store id by which an operator or a process declares a copy. Every release's tables can hold it. */
const DECLARATION = /^copy(?: above (\d+))?$/;

/** The leading characters of a store id, which a new history inherits from the one that it replaces. */
const LINEAGE_LENGTH = 18;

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
      first_revision bigint NOT NULL,
      place text)`);
}

/** Null if the store has no row. */
export async function readFacts(client: ClientBase): Promise<StoreFacts | null> {
  return (await send<StoreFacts>(client, READ_FACTS))[0] ?? null;
}

/** Records the origin and gives the store its id, if the store is still as expected. @throws LogStoreError fenced */
export async function writeOrigin(
  client: ClientBase,
  expected: Pick<StoreFacts, 'owner' | 'storeId' | 'lastIndex'>,
  { storeId, tables, server, firstRevision, place }: Origin,
): Promise<void> {
  const values = [expected.owner, expected.storeId, expected.lastIndex, storeId, tables, server, firstRevision];
  if ((await client.query(writeOriginWith(await addPlace(client)), [...values, place])).rowCount === 1) return;
  throw new LogStoreError('fenced', 'the store changed while this process was checking whether it is a copy');
}

/** Upgrades the table of Latchkey 0.6. False if that must wait for the next owner, which then has less proof. */
async function addPlace(client: ClientBase): Promise<boolean> {
  if ((await client.query(HAS_PLACE)).rowCount === 1) return true;
  try {
    await client.query(ADD_PLACE);
    return true;
  } catch (error) {
    if (error instanceof Error && 'code' in error && CANNOT_ALTER.test(String(error.code))) return false;
    throw error;
  }
}

/** Names a cluster across its histories. Two clusters, and a clone and its original, have different ones. */
export const lineageOf = (storeId: string): string => storeId.slice(0, LINEAGE_LENGTH);

/** The id of a store with a new history, in the lineage of `predecessor` or else in a new one. */
export function newStoreId(predecessor: string | null): string {
  const id = randomUUID();
  return predecessor === null ? id : lineageOf(predecessor) + id.slice(LINEAGE_LENGTH);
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

/** Why the store is known to have lost writes; null if there is no sign of that. */
export function signOfLoss({ storeId, isMarkedLost, origin }: StoreFacts): string | null {
  if (DECLARATION.test(storeId)) return 'an operator or a process has declared it one';
  if (isMarkedLost) return 'a process has found that it lost data';
  return origin === null || origin.storeId === storeId ? null : 'its store has another id than before';
}

/** The same for a store that has no origin to compare with. */
export function signOfEarlierCopy(facts: StoreFacts, server: ServerFingerprint): string | null {
  if (!facts.wasCreatedInPlace) return 'its tables were restored before LATCHKEY_STANDBY was set';
  if (facts.term === 0) return null;
  if (!facts.hasLed) return 'it was restored from a backup';
  return server.wasNeverPromoted ? null : 'its server may have been promoted before LATCHKEY_STANDBY was set';
}
