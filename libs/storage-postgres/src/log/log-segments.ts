import { invariant } from '@latchkey/raft';
import type { ClientBase } from 'pg';
import { codeOf } from '@latchkey/text';
import { refusalOf, type Writer } from '../checkpoint/checkpoint-save.js';
import { LOG_SEGMENTS, type LogSegment } from './log-writer.js';
import { safeIntegerFrom } from '../connection/statements/safe-integer.js';
import { BATCH_TABLE, CHECKPOINT_TABLE, SEGMENT_TABLES } from '../schema-names.js';
import { horizonOfReaders } from '../upkeep/snapshot-holders.js';
import { send } from '../connection/statements/statement-batch.js';

/**
 * How long to wait for the lock on a segment that is still in use, by a log write in flight or a user's query. Short,
 * because other statements queue behind the request. On timeout, the segment is left to the next compaction.
 */
const EMPTY_LOCK_TIMEOUT_MS = 50;
const LOCK_NOT_AVAILABLE = '55P03';
export const INSUFFICIENT_PRIVILEGE = '42501';

/** A cut of the log, which every snapshot sees whose horizon has reached `xid`. */
type Cut = { readonly through: number; readonly xid: number };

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
  /** The first cut that made each table garbage. On a busy database, some snapshot always predates the latest. */
  private readonly cuts = new Map<string, Cut>();

  /** The segment that receives new rows. */
  get current(): LogSegment {
    return this.inUse;
  }

  /** Selects the segment that holds the last row. Call after a load. */
  async findCurrent(client: ClientBase): Promise<void> {
    this.cuts.clear();
    const rows = await send<{ readonly segment: number }>(
      client,
      `SELECT segment FROM (${LAST_ROWS}) AS s WHERE last_row IS NOT NULL ORDER BY last_row DESC LIMIT 1`,
    );
    this.inUse = LOG_SEGMENTS[rows[0]?.segment ?? 0] ?? firstOf(LOG_SEGMENTS);
  }

  /**
   * Switches to an empty segment, if any, and truncates the others that have no row after `through`, the log's durable
   * cut. TRUNCATE also takes rows from open snapshots, and `pg_dump` locks tables only after it has taken its own, so a
   * segment stays while a reader may see an earlier cut.
   * @param ownSessions the names of the node's sessions, which lock first
   * @throws LogStoreError fenced; any error of the client
   */
  async dropGarbage(
    client: ClientBase,
    through: number,
    writer: Writer,
    ownSessions: readonly string[],
  ): Promise<void> {
    const { rows } = await client.query<{ readonly name: string }>(UNUSED);
    const unused = new Set(rows.map(({ name }) => name));
    const next = LOG_SEGMENTS.find(({ table }) => unused.has(table));
    if (next !== undefined && !unused.has(this.inUse.table)) this.inUse = next;
    for (const table of TABLES) {
      if (table === this.inUse.table || unused.has(table)) continue;
      const cut = this.cuts.get(table) ?? (await cutIfGarbage(client, table, through));
      if (cut === null) continue;
      this.cuts.set(table, cut);
      const horizon = await horizonOfReaders(client, ownSessions).catch((error: unknown) => {
        if (codeOf(error) !== INSUFFICIENT_PRIVILEGE) throw error;
        return null;
      });
      if (horizon !== null && horizon < cut.xid) continue;
      this.cuts.delete(table);
      if (horizon === null) await deleteGarbage(client, table);
      else await truncateIfGarbage(client, { table, through: Math.min(through, cut.through) }, writer);
    }
  }
}

async function cutIfGarbage(client: ClientBase, table: string, through: number): Promise<Cut | null> {
  const { rows } = await client.query<{ readonly xid: string }>(
    `SELECT pg_snapshot_xmax(pg_current_snapshot())::text AS xid WHERE ${isGarbage(table)}`,
    [through],
  );
  return rows[0] === undefined ? null : { through, xid: safeIntegerFrom(rows[0].xid, 'a transaction id') };
}

/** Slower, but safe with any snapshot. For a server that hides its sessions from this role. */
async function deleteGarbage(client: ClientBase, table: string): Promise<void> {
  await client.query(`DELETE FROM ONLY ${table} WHERE first_index <= (SELECT cut_index FROM ${CHECKPOINT_TABLE})`);
  await client.query(`VACUUM (SKIP_LOCKED) ${table}`);
}

async function truncateIfGarbage(
  client: ClientBase,
  { table, through }: { readonly table: string; readonly through: number },
  writer: Writer,
): Promise<void> {
  await client.query(`BEGIN; SET LOCAL lock_timeout = ${EMPTY_LOCK_TIMEOUT_MS}`);
  try {
    await client.query(`LOCK TABLE ONLY ${table} IN ACCESS EXCLUSIVE MODE`);
  } catch (error) {
    if (codeOf(error) !== LOCK_NOT_AVAILABLE) throw error;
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
