import { LogStoreError, type NewHistory } from '@latchkey/replica';
import { logIndex, term } from '@latchkey/raft';
import type { ClientBase } from 'pg';
import { codeOf } from '@latchkey/text';
import { assignments, recordColumns, recordValues } from '../checkpoint/checkpoint-record.js';
import { writeFirstClaim } from './claim-record.js';
import { checksumOfState } from '../log/durable-row.js';
import { checksumOfSelf, claimedByAnother } from './identity-record.js';
import { EMPTY_LOG } from '../log/log-row.js';
import { NO_ROWS } from '../checkpoint/row-totals.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { safeIntegerFrom } from '../connection/statements/safe-integer.js';
import {
  BATCH_TABLE,
  CHECKPOINT_TABLE,
  GENERATION_SEQUENCE,
  IDENTITY_TABLE,
  PAGE_TABLE,
  ROW_TABLE,
  STORE_ROW,
  STORE_TABLE,
} from '../schema-names.js';

/**
 * How long TRUNCATE waits for readers of the table, such as a user's query or a backup. Shorter than the server's
 * default `deadlock_timeout`.
 */
const EMPTY_LOCK_TIMEOUT_MS = 500;
const LOCK_NOT_AVAILABLE = '55P03';

/** Also increments the epoch, which fences any write still in flight from this process or an earlier one. */
const RESET_STORE = `
  UPDATE ${STORE_TABLE}
  SET store_id = $2, epoch = epoch + 1, current_term = 0, voted_for = NULL,
      last_index = ${EMPTY_LOG.lastIndex}, last_checksum = ${EMPTY_LOG.checksum}, state_checksum = $3
  WHERE id = 1 AND owner = $1
  RETURNING epoch`;

const RESET_CHECKPOINT = `
  INSERT INTO ${CHECKPOINT_TABLE} (id, epoch, ${recordColumns()})
  VALUES (1, $1, ${recordColumns((position) => `$${position + 2}`)})
  ON CONFLICT (id) DO UPDATE SET epoch = $1, ${assignments(2)}`;

const RESET_IDENTITY = `
  INSERT INTO ${IDENTITY_TABLE} (id, owner, wants_vote_back, founders, joined_index, lost, checksum)
  VALUES (1, $1, $2, '{}', $3, NULL, $4)
  ON CONFLICT (id) DO UPDATE
  SET owner = excluded.owner, wants_vote_back = excluded.wants_vote_back, founders = excluded.founders,
      joined_index = excluded.joined_index, lost = NULL, checksum = excluded.checksum`;

/**
 * Resets the store to an empty one, inside the caller's transaction. Does not read the old data, which may be corrupt.
 * Peer records are kept.
 * @returns the new epoch
 * @throws LogStoreError fenced; corrupt if the store row is missing
 */
export async function writeNewHistory(
  { client }: StoreConnection,
  owner: string,
  history: NewHistory,
): Promise<number> {
  const { storeId, wantsVoteBack, joinedIndex } = history;
  const stateChecksum = checksumOfState({ currentTerm: 0, votedFor: null, tail: EMPTY_LOG });
  // Lock the rows in the same order as a claim: store, checkpoint, identity.
  const { rows } = await client.query<{ readonly epoch: string }>(RESET_STORE, [owner, storeId, stateChecksum]);
  if (rows[0] === undefined) throw await refusal(client);
  const epoch = safeIntegerFrom(rows[0].epoch, 'the epoch');
  const origin = { index: logIndex(0), term: term(0) };
  const generation = await nextGeneration(client);
  const record = { meta: null, generation, totals: NO_ROWS, base: origin, cut: EMPTY_LOG };
  await client.query(RESET_CHECKPOINT, [epoch, ...recordValues(record)]);
  const checksum = checksumOfSelf({ wantsVoteBack, founders: [], joinedIndex, lost: null });
  await client.query(RESET_IDENTITY, [owner, wantsVoteBack, joinedIndex, checksum]);
  await writeFirstClaim(client, epoch);
  // The new log reuses the indexes of the old one, so the old rows must be deleted now.
  if (!(await tryTruncate(client, BATCH_TABLE))) await client.query(`DELETE FROM ${BATCH_TABLE}`);
  // These may fail: the old generation is garbage, which compaction deletes in slices.
  await tryTruncate(client, ROW_TABLE);
  await tryTruncate(client, PAGE_TABLE);
  return epoch;
}

/**
 * Truncates the table, which is fast at any size and works on unreadable pages. Returns false if a reader blocks it.
 */
async function tryTruncate(client: ClientBase, table: string): Promise<boolean> {
  await client.query(`SAVEPOINT emptying; SET LOCAL lock_timeout = ${EMPTY_LOCK_TIMEOUT_MS}`);
  try {
    await client.query(`TRUNCATE ${table}`);
    return true;
  } catch (error) {
    if (codeOf(error) !== LOCK_NOT_AVAILABLE) throw error;
    // Also restores `lock_timeout`.
    await client.query('ROLLBACK TO SAVEPOINT emptying');
    return false;
  }
}

async function nextGeneration(client: ClientBase): Promise<number> {
  const { rows } = await client.query<{ readonly generation: string }>(
    `SELECT nextval('${GENERATION_SEQUENCE}')::text AS generation`,
  );
  return safeIntegerFrom(rows[0]?.generation, 'the number of a generation');
}

async function refusal(client: ClientBase): Promise<LogStoreError> {
  const { rows } = await client.query(`SELECT FROM ${STORE_ROW}`);
  if (rows.length > 0) return claimedByAnother();
  return new LogStoreError('corrupt', `${STORE_TABLE} is missing its row`);
}
