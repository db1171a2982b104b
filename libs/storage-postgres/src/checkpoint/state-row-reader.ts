import { LogStoreError, type StateRow } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { totalsOf, type RowTotals } from './row-totals.js';
import { RowSource } from './row-source.js';
import { STATE_PAGES, STATE_ROWS } from './row-tables.js';
import { PAGE_TABLE, ROW_TABLE } from '../schema-names.js';

/** One statement, so that both tables are of one moment. A key that pages have twice lies in one of them, or in two that follow. */
const PLACES_OF_KEY = `
  SELECT count(*)::integer AS count
  FROM (
    SELECT FROM ${ROW_TABLE} WHERE generation = $1 AND key = $2
    UNION ALL
    SELECT
    FROM (SELECT row_keys FROM ${PAGE_TABLE} WHERE generation = $1 AND last_key >= $2 ORDER BY last_key LIMIT 2) AS p
    CROSS JOIN LATERAL unnest(p.row_keys) AS r(key)
    WHERE r.key = $2) AS places`;

/** Rows of one generation in key order, each of which fits its checksum. */
export type RowPage = {
  /** Views of what was read from the server. */
  readonly rows: readonly StateRow[];
  readonly byteCount: number;
  readonly totals: RowTotals;
};

/**
 * Reads the rows of a generation, from both tables, in the order of their keys. What the database does not do itself, since it
 * would have to take its pages apart and sort what is sorted already.
 */
export class StateRowReader {
  private readonly paged: RowSource;
  private readonly single: RowSource;
  private lastKey: Uint8Array | null = null;

  /** @param pagesPerFetch what an answer of the server may hold: asking costs both ends as much as some hundred rows */
  constructor(
    private readonly client: ClientBase,
    private readonly generation: number,
    private readonly pagesPerFetch: number,
  ) {
    this.paged = new RowSource(client, generation, STATE_PAGES);
    this.single = new RowSource(client, generation, STATE_ROWS);
  }

  /**
   * The next rows, at least one and at most one that is too much; null when there are none left.
   * @throws LogStoreError corrupt, naming the row
   */
  async nextPage(maxBytes: number): Promise<RowPage | null> {
    const rows: StateRow[] = [];
    const checksums: number[] = [];
    let byteCount = 0;
    while (byteCount < maxBytes) {
      if (!this.paged.goOn()) await this.paged.fetch(this.pagesPerFetch * maxBytes);
      if (!this.single.goOn()) await this.single.fetch(this.pagesPerFetch * maxBytes);
      const source = this.sourceOfNext();
      if (source === null) break;
      const { row, checksum } = source.take();
      if (this.lastKey !== null && Buffer.compare(this.lastKey, row.key) >= 0) {
        await this.assertMoved(row.key, this.lastKey);
        continue;
      }
      this.lastKey = row.key;
      rows.push(row);
      checksums.push(checksum);
      byteCount += row.key.length + row.value.length;
    }
    return rows.length === 0 ? null : { rows, byteCount, totals: totalsOf(checksums) };
  }

  private sourceOfNext(): RowSource | null {
    const paged = this.paged.nextKey;
    const single = this.single.nextKey;
    if (paged === null) return single === null ? null : this.single;
    if (single === null) return this.paged;
    return Buffer.compare(paged, single) < 0 ? this.paged : this.single;
  }

  /**
   * Whoever looks for damage reads the tables at two moments. In between, a checkpoint that is saved again, since nobody could say
   * whether it was saved, moves its versions out of the pages: they are seen in both tables, but are never in both at once.
   */
  private async assertMoved(key: Uint8Array, lastKey: Uint8Array): Promise<void> {
    if (Buffer.compare(key, lastKey) === 0) {
      const { rows } = await this.client.query<{ readonly count: number }>(PLACES_OF_KEY, [this.generation, key]);
      if (rows[0] !== undefined && rows[0].count <= 1) return;
    }
    throw new LogStoreError('corrupt', 'the checkpoint is damaged: rows out of order, or one of them twice');
  }
}
