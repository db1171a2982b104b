import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { codeOf } from '@latchkey/text';
import {
  BATCH_TABLE,
  CHECKPOINT_TABLE,
  CLAIM_TABLE,
  IDENTITY_TABLE,
  PAGE_TABLE,
  PEER_TABLE,
  ROW_TABLE,
  SEGMENT_TABLES,
  STORE_TABLE,
} from '../../schema-names.js';

const TABLES = [
  STORE_TABLE,
  BATCH_TABLE,
  ...SEGMENT_TABLES,
  CHECKPOINT_TABLE,
  ROW_TABLE,
  PAGE_TABLE,
  IDENTITY_TABLE,
  PEER_TABLE,
  CLAIM_TABLE,
];
const TEMP_FILE_LIMIT_EXCEEDED = '53400';

const MISSING_PRIVILEGE = `
  SELECT privilege, name
  FROM unnest($1::text[]) AS name, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS privilege
  WHERE NOT has_table_privilege(name, privilege)
  LIMIT 1`;

/** A row lock is written to the WAL and is refused in a read-only transaction, but leaves no dead row. */
const LOCK_ROW = `SELECT FROM ${IDENTITY_TABLE} FOR KEY SHARE`;

/**
 * Spills to a temporary file. Writing a row would not do: it fits into space that the table and the WAL already have.
 */
const TAKE_SPACE = `SET LOCAL work_mem = '64kB'; SELECT count(*) FROM generate_series(1, 10000)`;

/** `IdentityStore.testWrite`. @throws LogStoreError unavailable; any error of the client */
export async function testWrite(client: ClientBase): Promise<void> {
  const [missing] = (await client.query<{ privilege: string; name: string }>(MISSING_PRIVILEGE, [TABLES])).rows;
  if (missing !== undefined) {
    const summary = `the database role lacks the ${missing.privilege} privilege on ${missing.name}`;
    throw new LogStoreError('unavailable', summary, { summary });
  }
  await client.query(LOCK_ROW);
  await client.query(TAKE_SPACE).catch((error: unknown) => {
    // The node itself needs no temporary files.
    if (codeOf(error) !== TEMP_FILE_LIMIT_EXCEEDED) throw error;
  });
}
