import { invariant, type SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type CheckpointView, type StateRow } from '@latchkey/replica';
import { eventLoopScheduler, oneStep } from '@latchkey/scheduler';
import { storeFailure } from '../connection/postgres-failure.js';
import { isSame, NO_ROWS, plus, type RowTotals } from './row-totals.js';
import { StateRowReader } from './state-row-reader.js';
import type { StoreConnection } from '../connection/store-connection.js';
import { PAGE_TABLE, ROW_TABLE } from '../schema-names.js';

export type ViewedCheckpoint = {
  readonly meta: SnapshotMeta;
  readonly generation: number;
  readonly totals: RowTotals;
};

/**
 * Locks before the snapshot is taken, so that the tables cannot be truncated between reading the record and its rows.
 */
export const BEGIN_VIEW = `
  BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY;
  LOCK TABLE ${ROW_TABLE}, ${PAGE_TABLE} IN ACCESS SHARE MODE`;

/** Pages are small to keep the event loop responsive. Fetching several at once saves queries. */
const PAGES_PER_FETCH = 16;

/**
 * Reads a checkpoint from one database snapshot, in a transaction on a dedicated connection. The server ends the
 * transaction if it is idle for too long.
 */
export class PostgresCheckpointView implements CheckpointView {
  private readonly reader: StateRowReader;
  private seen: RowTotals = NO_ROWS;
  /** The next page, prefetched so that the database works while the caller processes the current one. */
  private ahead: Promise<readonly StateRow[] | null> | null = null;
  private isReading = false;
  private isClosed = false;

  constructor(
    private readonly connection: StoreConnection,
    private readonly viewed: ViewedCheckpoint,
    private readonly database: string,
  ) {
    this.reader = new StateRowReader(connection.client, viewed.generation, PAGES_PER_FETCH);
  }

  get meta(): SnapshotMeta {
    return this.viewed.meta;
  }

  /** Whether it holds a connection and a snapshot of the database. */
  get isOpen(): boolean {
    return !this.isClosed && this.connection.lostReason === null;
  }

  async nextPage(maxBytes: number): Promise<readonly StateRow[] | null> {
    invariant(!this.isClosed, 'a closed view was read');
    invariant(!this.isReading, 'concurrent reads of one view');
    this.isReading = true;
    try {
      const page = await (this.ahead ?? this.read(maxBytes));
      this.ahead = page === null ? Promise.resolve(null) : this.read(maxBytes);
      // Avoids an unhandled rejection. The next call, if there is one, gets the error.
      this.ahead.catch(() => undefined);
      return page;
    } catch (error) {
      throw storeFailure(error, { stage: 'reading', database: this.database });
    } finally {
      this.isReading = false;
    }
  }

  /** Destroys the connection. The view's reader gets an `unavailable` error. */
  abort(): void {
    this.connection.destroy();
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    await this.connection.end();
  }

  private async read(maxBytes: number): Promise<readonly StateRow[] | null> {
    // One fetch can hold several pages. Decode each in its own turn of the event loop.
    const page = await eventLoopScheduler.later(oneStep(() => this.reader.nextPage(maxBytes)));
    if (page === null) return this.end();
    this.seen = plus(this.seen, page.totals);
    return page.rows;
  }

  private end(): null {
    const { totals } = this.viewed;
    if (isSame(this.seen, totals)) return null;
    throw damaged(
      `it has ${this.seen.count} rows whose checksum total differs from that of the ${totals.count} rows written`,
    );
  }
}

function damaged(how: string): LogStoreError {
  return new LogStoreError('corrupt', `the checkpoint is damaged: ${how}`);
}
