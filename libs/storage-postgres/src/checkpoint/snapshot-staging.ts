import { invariant, type SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type SnapshotStaging, type StateRow } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import { refusalOf, type Writer } from './checkpoint-save.js';
import { batchesOf } from './row-batches.js';
import { RowBytes } from '../log/row-bytes.js';
import { NO_ROWS, plus, type RowTotals } from './row-totals.js';
import { stageRows } from './row-writer.js';
import { PagesEnd } from './state-pages.js';

/** Queues `work` on the checkpoint store's connection. */
export type RunStatements = (work: (client: ClientBase, writer: Writer) => Promise<void>) => Promise<void>;

/**
 * Writes a snapshot's rows under a new generation. Each append is durable on its own, but the rows become the state
 * only when the checkpoint row names their generation. Generation numbers are never reused, so rows left by a failed
 * append or an earlier process cannot become part of another snapshot.
 */
export class PostgresStaging implements SnapshotStaging {
  private rowTotals: RowTotals = NO_ROWS;
  private readonly pagesEnd = new PagesEnd();
  private readonly rowBytes = new RowBytes();
  private condition: 'open' | 'broken' | 'installed' | 'discarded' = 'open';

  constructor(
    readonly snapshot: SnapshotMeta,
    readonly generation: number,
    private readonly run: RunStatements,
    /** Begins to drop the rows, which may take minutes. */
    private readonly sweep: () => void,
  ) {}

  get totals(): RowTotals {
    return this.rowTotals;
  }

  get isInUse(): boolean {
    return this.condition !== 'discarded';
  }

  async append(rows: readonly StateRow[]): Promise<void> {
    if (this.condition !== 'open') throw new LogStoreError('unavailable', `the staging is ${this.condition}`);
    // A failed append may have written some of its rows, so the staging stays broken unless this one succeeds.
    this.condition = 'broken';
    await this.run(async (client, writer) => {
      const { pagesEnd, rowBytes } = this;
      const place = { generation: this.generation, epoch: writer.epoch };
      for (const batch of batchesOf([rows])) {
        const added = await stageRows(client, place, { rows: batch, pagesEnd, rowBytes });
        if (added === null) throw await refusalOf(client, writer);
        this.rowTotals = plus(this.rowTotals, added);
      }
    });
    this.condition = 'open';
  }

  /**
   * Call before attempting the installation. Even if that fails, the rows may have become the state, and must be kept.
   */
  close(): void {
    invariant(this.condition === 'open', `a snapshot was installed whose staging is ${this.condition}`);
    this.condition = 'installed';
  }

  /** Called when the store is reset, which makes the staged rows garbage. */
  abandon(): void {
    this.condition = 'discarded';
  }

  /** Deletes the rows in the background. Waiting would keep a node that must reload its log out of the cluster. */
  async discard(): Promise<void> {
    if (this.condition === 'discarded' || this.condition === 'installed') return;
    this.condition = 'discarded';
    this.sweep();
  }
}
