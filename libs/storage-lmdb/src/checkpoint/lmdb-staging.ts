import type { SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type SnapshotStaging, type StateRow } from '@latchkey/replica';
import type { RecordFile } from '../file/record-file.js';
import { emptyTotals, tally } from './checkpoint-record.js';
import { newGeneration } from './generation.js';
import { RowCodec } from './state-rows.js';

/** An incoming snapshot, written as a generation that the log's head does not name yet. */
export class LmdbStaging implements SnapshotStaging {
  readonly generation = newGeneration();
  readonly totals = emptyTotals();
  isOpen = true;

  constructor(
    readonly snapshot: SnapshotMeta,
    private readonly file: RecordFile,
    private readonly onDiscarded: () => void,
  ) {}

  append(rows: readonly StateRow[]): Promise<void> {
    const codec = new RowCodec(this.generation);
    const records = rows.map((row) => codec.encode(row));
    return this.file.exclusive(async () => {
      if (!this.isOpen) throw new LogStoreError('unavailable', 'the staged snapshot was discarded');
      await this.file.commit(records);
      for (const written of records) tally(this.totals, written, 1);
    });
  }

  async discard(): Promise<void> {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.onDiscarded();
  }
}
