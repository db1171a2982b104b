import type { SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type SnapshotStaging, type StateRow } from '@latchkey/replica';
import type { ClaimedStore } from './claimed-store.js';
import { batchesOf, newRowSet, NO_ROWS, rowRecord, tally, type RowSet, type RowTotals } from './row-set.js';

/** An incoming snapshot, written as a set of rows that the head does not name yet. */
export class KeyValueStaging implements SnapshotStaging {
  readonly rows: RowSet = newRowSet();
  totals: RowTotals = NO_ROWS;
  isOpen = true;

  constructor(
    private readonly store: ClaimedStore,
    readonly snapshot: SnapshotMeta,
  ) {}

  async append(rows: readonly StateRow[]): Promise<void> {
    try {
      for (const batch of batchesOf([rows])) {
        const changes = batch.rows.map((row) => rowRecord(this.rows, row));
        await this.store.update(() => {
          this.assertOpen();
          return { changes };
        });
        for (const written of changes) this.totals = tally(this.totals, written, 1);
      }
    } catch (error) {
      // It is unknown which of the rows were written.
      this.isOpen = false;
      throw error;
    }
  }

  /** The next compaction or staging deletes the rows. */
  async discard(): Promise<void> {
    this.isOpen = false;
  }

  assertOpen(): void {
    if (!this.isOpen) throw new LogStoreError('unavailable', 'the staged snapshot was discarded');
  }
}
