import { createHash } from 'node:crypto';
import { invariant } from '@latchkey/raft';
import type { VerifiedPage } from '@latchkey/replica';
import { escapeLiteral, type ClientBase } from 'pg';
import type { RowTable } from '../checkpoint/row-source.js';
import { CopiedTuples } from '../connection/statements/copied-tuples.js';
import { copyOut, type Bind } from '../connection/statements/statement-batch.js';

export type ScrubbedTable = Omit<RowTable, 'read'> & {
  readonly orderType: 'bigint' | 'bytea';
  /** Reads the columns of one tuple. @throws LogStoreError corrupt */
  readonly verify: (tuples: CopiedTuples) => void;
};

/** An SQL condition. */
export type Condition = (bind: Bind) => string;

/** For a SELECT, whose constants `pg_stat_statements` ignores. */
const literal: Bind = (value) => escapeLiteral(String(value));

/** Runs statements on some connection. */
export type Reader = <Result>(read: (client: ClientBase) => Promise<Result>) => Promise<Result>;

/** The tuples after those of the previous range. */
type Range = {
  /** Null: up to the end of the table. */
  readonly upTo: string | null;
  /** Of the tuples that have passed, in order. */
  readonly hashes: Buffer;
  readonly byteCount: number;
};

/** `cutAt` is the last key if further tuples did not fit. `hashes` is null if they are the expected ones. */
type Survey = readonly [byteCount: number, cutAt: string | null, hashes: string | null];

/** Damage passes only if it has the hash of a sound tuple of its range: once in 2^54. */
const HASH_BYTES = 8;
const MAX_RANGE_TUPLES = 1_024;
const FIRST_BUFFER_BYTES = 64 * 1024;
const ALL_UNKNOWN: Range = { upTo: null, hashes: Buffer.alloc(0), byteCount: 0 };

/**
 * Scrubs a table, and fetches each tuple only once. After that the database reads and hashes it in every pass, and
 * sends nothing while it is the same. See docs/internals/decisions/0015-scrubbing-state-hashes.md.
 */
export class VerifiedTuples {
  private ranges: readonly Range[] = [ALL_UNKNOWN];
  private readonly hash: string;

  constructor(private readonly table: ScrubbedTable) {
    this.hash = `substring(sha256(record_send(ROW(${table.columns}))) FOR ${HASH_BYTES})`;
  }

  /** @param scope the tuples that count @throws LogStoreError corrupt */
  async *pass(read: Reader, scope: Condition, maxBytes: number): AsyncIterable<VerifiedPage> {
    const { name, order, orderType } = this.table;
    // Without an end, the pass over a growing table might never finish.
    const last = `SELECT ${order}::text AS last FROM ${name} WHERE ${scope(literal)} ORDER BY ${order} DESC LIMIT 1`;
    const end = (await read((client) => client.query<{ readonly last: string }>(last))).rows[0]?.last ?? null;
    const bounded = (where: Condition, operator: string, key: string | null): Condition =>
      key === null ? where : (bind) => `${where(bind)} AND ${order} ${operator} ${bind(key, orderType)}`;
    const passed: Range[] = [];
    for (const known of this.ranges)
      for (let isCut = true; isCut;) {
        const where = bounded(bounded(bounded(scope, '>', passed.at(-1)?.upTo ?? null), '<=', known.upTo), '<=', end);
        const [byteCount, cutAt, found] = await read((client) => this.survey(client, where(literal), known, maxBytes));
        const hashes =
          found === null
            ? known.hashes
            : await read((client) => this.verifyNew(client, bounded(where, '<=', cutAt), known, found));
        append(passed, { upTo: cutAt ?? known.upTo, hashes, byteCount }, maxBytes);
        isCut = cutAt !== null;
        yield { table: name, rowCount: hashes.length / HASH_BYTES, byteCount };
      }
    this.ranges = passed;
  }

  private async survey(client: ClientBase, where: string, known: Range, maxBytes: number): Promise<Survey> {
    const { name, columns, order, byteCount } = this.table;
    const text = `
      SELECT json_build_array(coalesce(size, 0), CASE WHEN NOT all_fit THEN keys[cardinality(keys)]::text END,
                              CASE WHEN sha256(hashes) <> $1 THEN encode(hashes, 'base64') END) AS survey
      FROM (
        SELECT sum(size) FILTER (WHERE fits) AS size, bool_and(fits) AS all_fit,
               array_agg(${order} ORDER BY ${order}) FILTER (WHERE fits) AS keys,
               coalesce(string_agg(${this.hash}, '' ORDER BY ${order}) FILTER (WHERE fits), '') AS hashes
        FROM (
          SELECT *, sum(size) OVER so_far - size < ${maxBytes} AND count(*) OVER so_far <= ${MAX_RANGE_TUPLES} AS fits
          FROM (SELECT ${columns}, coalesce(${byteCount}, 0) AS size FROM ${name} WHERE ${where}
                ORDER BY ${order} LIMIT ${MAX_RANGE_TUPLES + 1}) AS first
          WINDOW so_far AS (ORDER BY ${order} ROWS UNBOUNDED PRECEDING)) AS summed) AS hashed`;
    const digest = createHash('sha256').update(known.hashes).digest();
    const [row] = (await client.query<{ readonly survey: Survey }>(text, [digest])).rows;
    invariant(row !== undefined, 'the database returned no hashes');
    return row.survey;
  }

  /** Returns the hashes that have passed. A tuple that has changed again since the survey is left to the next pass. */
  private async verifyNew(client: ClientBase, where: Condition, known: Range, found: string): Promise<Buffer> {
    const { name, columns, columnCount, order, verify } = this.table;
    const passed = new Set(split(known.hashes));
    const hashes = split(Buffer.from(found, 'base64'));
    const unknown = hashes.filter((hash) => !passed.has(hash));
    if (unknown.length > 0) {
      const query = (bind: Bind): string => `
        SELECT ${this.hash}, ${columns} FROM ${name}
        WHERE ${where(bind)} AND encode(${this.hash}, 'hex') = ANY (ARRAY(SELECT unnest(${bind(`{${unknown.join()}}`, 'text[]')})))
        ORDER BY ${order}`;
      const tuples = new CopiedTuples(await copyOut(client, query, FIRST_BUFFER_BYTES), name);
      while (tuples.next(1 + columnCount)) {
        const hash = tuples.readBytes().toString('hex');
        verify(tuples);
        passed.add(hash);
      }
    }
    return Buffer.from(hashes.filter((hash) => passed.has(hash)).join(''), 'hex');
  }
}

function split(hashes: Buffer): string[] {
  const hashAt = (at: number): string => hashes.toString('hex', at * HASH_BYTES, (at + 1) * HASH_BYTES);
  return Array.from({ length: hashes.length / HASH_BYTES }, (_, at) => hashAt(at));
}

/** Joins the ranges that deletions have thinned, so that their number follows the size of the table. */
function append(ranges: Range[], range: Range, maxBytes: number): void {
  const last = ranges.at(-1) ?? ALL_UNKNOWN;
  const hashes = Buffer.concat([last.hashes, range.hashes]);
  const byteCount = last.byteCount + range.byteCount;
  const fits = byteCount <= maxBytes && hashes.length <= MAX_RANGE_TUPLES * HASH_BYTES;
  if (fits || last.byteCount === 0 || range.byteCount === 0) ranges.splice(-1, 1, { ...range, hashes, byteCount });
  else ranges.push(range);
}
