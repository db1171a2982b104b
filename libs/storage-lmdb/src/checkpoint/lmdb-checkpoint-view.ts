import type { SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type CheckpointView, type StateRow } from '@latchkey/replica';
import { eventLoopScheduler, oneStep } from '@latchkey/scheduler';
import type { RecordFile, Snapshot } from '../file/record-file.js';
import type { StoredCheckpoint } from './checkpoint-record.js';
import { RowCursor } from './state-rows.js';

/** The state file grows by every checkpoint saved while a view is open, so a stalled reader loses its view. */
export const MAX_VIEW_IDLE_MS = 60_000;
export const MAX_OPEN_VIEWS = 4;

export class LmdbCheckpointView implements CheckpointView {
  private readonly snapshot: Snapshot;
  private readonly cursor: RowCursor;
  private readonly idleTimer: NodeJS.Timeout;
  private isClosed = false;

  /** `checkpoint` must have been read in the same tick, so that the snapshot shows its rows. */
  constructor(
    private readonly file: RecordFile,
    private readonly checkpoint: StoredCheckpoint,
    readonly meta: SnapshotMeta,
  ) {
    if (file.snapshotCount >= MAX_OPEN_VIEWS) {
      throw new LogStoreError('unavailable', `${MAX_OPEN_VIEWS} views are open already`);
    }
    this.snapshot = file.takeSnapshot();
    this.cursor = new RowCursor(file, checkpoint.generation, this.snapshot);
    this.idleTimer = setTimeout(() => void this.close(), MAX_VIEW_IDLE_MS).unref();
  }

  nextPage(maxBytes: number): Promise<readonly StateRow[] | null> {
    // Reads are synchronous: a caller's loop would otherwise block heartbeats until the last page.
    return eventLoopScheduler.later(oneStep(() => this.read(maxBytes)));
  }

  private read(maxBytes: number): readonly StateRow[] | null {
    if (this.isClosed) {
      throw new LogStoreError('unavailable', `the view was closed, or not read for ${MAX_VIEW_IDLE_MS} ms`);
    }
    this.idleTimer.refresh();
    const page = this.cursor.nextPage(maxBytes);
    if (page === null) this.cursor.assertTotals(this.checkpoint.totals);
    return page?.rows ?? null;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    clearTimeout(this.idleTimer);
    this.file.releaseSnapshot(this.snapshot);
  }
}
