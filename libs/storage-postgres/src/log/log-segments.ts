import { invariant } from '@latchkey/raft';
import type { ClientBase } from 'pg';
import { refusalOf, type Writer } from '../checkpoint/checkpoint-save.js';
import { LOG_SEGMENTS, type LogSegment } from './log-writer.js';
import { safeIntegerFrom } from '../connection/safe-integer.js';
import { BATCH_TABLE, CHECKPOINT_TABLE, SEGMENT_TABLES } from '../schema-names.js';

/**
 * How long to wait for the lock on a segment that is still in use, by a log write in flight or a user's query. Short,
 * because other statements queue behind the request. On timeout, the segment is left to the next compaction.
 */
const EMPTY_LOCK_TIMEOUT_MS = 50;
const LOCK_NOT_AVAILABLE = '55P03';

/** Older releases wrote to the parent table, so it is emptied like a segment. */
const TABLES = [BATCH_TABLE, ...SEGMENT_TABLES];

const LAST_ROWS = SEGMENT_TABLES.map(
  (table, at) => `SELECT ${at} AS segment, max(first_index) AS last_row FROM ${table}`,
).join(' UNION ALL ');

const UNUSED = TABLES.map((table) => `SELECT '${table}' AS name WHERE pg_relation_size('${table}') = 0`).join(
  ' UNION ALL ',
);

/** SQL that tests whether no row starts after the cut, $1. `max` uses the index; a search for such a row might scan. */
const isGarbage = (table: string): string => `coalesce((SELECT max(first_index) FROM ONLY ${table}) <= $1, true)`;

/**
 * Rotates the log across several tables, its segments. A segment is truncated once all its rows are garbage, because
 * deleting and vacuuming single rows costs as much as writing them. Each compaction switches new rows to an empty
 * segment, so that the previous one can soon be truncated.
 */
export class LogSegments {
  private inUse = firstOf(LOG_SEGMENTS);

  /** The segment that receives new rows. */
  get current(): LogSegment {
    return this.inUse;
  }

  /** Selects the segment that holds the last row. Call after a load. */
  async findCurrent(client: ClientBase): Promise<void> {
    const { rows } = await client.query<{ readonly segment: number }>(
      `SELECT segment FROM (${LAST_ROWS}) AS s WHERE last_row IS NOT NULL ORDER BY last_row DESC LIMIT 1`,
    );
    this.inUse = LOG_SEGMENTS[rows[0]?.segment ?? 0] ?? firstOf(LOG_SEGMENTS);
  }

  /**
   * Switches to an empty segment, if any, and truncates the others that have no row after `through`, the log's durable
   * cut.
   * @throws LogStoreError fenced; any error of the client
   */
  async dropGarbage(client: ClientBase, through: number, writer: Writer): Promise<void> {
    const { rows } = await client.query<{ readonly name: string }>(UNUSED);
    const unused = new Set(rows.map(({ name }) => name));
    const next = LOG_SEGMENTS.find(({ table }) => unused.has(table));
    if (next !== undefined && !unused.has(this.inUse.table)) this.inUse = next;
    for (const table of TABLES) {
      if (table === this.inUse.table || unused.has(table)) continue;
      await truncateIfGarbage(client, { table, through }, writer);
    }
  }
}

async function truncateIfGarbage(
  client: ClientBase,
  { table, through }: { readonly table: string; readonly through: number },
  writer: Writer,
): Promise<void> {
  const seen = await client.query<{ readonly is_waste: boolean }>(`SELECT ${isGarbage(table)} AS is_waste`, [through]);
  if (seen.rows[0]?.is_waste !== true) return;
  await client.query(`BEGIN; SET LOCAL lock_timeout = ${EMPTY_LOCK_TIMEOUT_MS}`);
  try {
    await client.query(`LOCK TABLE ONLY ${table} IN ACCESS EXCLUSIVE MODE`);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === LOCK_NOT_AVAILABLE)) throw error;
    await client.query('ROLLBACK');
    return;
  }
  // Check again under the lock. A write may have been in flight, or another process may have claimed the database and
  // started a new log with the same indexes.
  const { rows } = await client.query<{ readonly is_waste: boolean; readonly epoch: string }>(
    `SELECT ${isGarbage(table)} AS is_waste, epoch FROM ${CHECKPOINT_TABLE}`,
    [through],
  );
  if (safeIntegerFrom(rows[0]?.epoch, 'the epoch') !== writer.epoch) throw await refusalOf(client, writer);
  if (rows[0]?.is_waste === true) await client.query(`TRUNCATE ONLY ${table}`);
  await client.query('COMMIT');
}

function firstOf(segments: readonly LogSegment[]): LogSegment {
  const [first] = segments;
  invariant(first !== undefined, 'the log has no segments');
  return first;
}
