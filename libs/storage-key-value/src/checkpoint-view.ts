import type { SnapshotMeta } from '@latchkey/raft';
import { LogStoreError, type CheckpointView, type StateRow, type StateRowChange } from '@latchkey/replica';
import type { ClaimedStore } from './claimed-store.js';
import type { Head } from './head.js';
import { MAX_BATCH_BYTES, MAX_VIEW_IDLE_MS } from './limits.js';
import { keyAfter, type StoredRecord } from './records.js';
import { assertTotals, newRowSet, NO_ROWS, rowKey, rowOf, rowRange, rowRecord, tally } from './row-set.js';
import type { RowSet } from './row-set.js';

/**
 * A stable view without snapshots of the underlying store. A write that changes a row also copies its old value into
 * `oldRows`, and the view reads those copies in preference to the current rows.
 */
export class KeyValueCheckpointView implements CheckpointView {
  readonly oldRows: RowSet = newRowSet();
  private isClosed = false;
  private lastReadAtMs = performance.now();
  /** The first key that has not been fetched; null at the end. */
  private next: Uint8Array | null = new Uint8Array(0);
  private fetched: StateRow[] = [];
  private totals = NO_ROWS;

  constructor(
    private readonly store: ClaimedStore,
    readonly head: Head,
    readonly meta: SnapshotMeta,
  ) {}

  get isOpen(): boolean {
    this.isClosed ||= performance.now() - this.lastReadAtMs > MAX_VIEW_IDLE_MS;
    return !this.isClosed;
  }

  async nextPage(maxBytes: number): Promise<readonly StateRow[] | null> {
    this.assertOpen();
    this.lastReadAtMs = performance.now();
    while (this.fetched.length === 0 && this.next !== null) await this.fetch(this.next);
    if (this.fetched.length === 0) {
      assertTotals(this.totals, this.head.totals);
      return null;
    }
    let byteCount = 0;
    const last = this.fetched.findIndex(({ key, value }) => (byteCount += key.length + value.length) >= maxBytes);
    return this.fetched.splice(0, last === -1 ? this.fetched.length : last + 1);
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  /** The records to write together with a change to these rows, which are given with their present values. */
  async copiesOf(rows: readonly StateRowChange[]): Promise<StoredRecord[]> {
    const { next, oldRows } = this;
    const unread = rows.filter(({ key }) => next !== null && Buffer.compare(key, next) >= 0);
    const earlier = await this.store.connection.get(unread.map(({ key }) => rowKey(oldRows, key)));
    return unread.filter((_, at) => earlier[at] === null).map((row) => rowRecord(oldRows, row));
  }

  private async fetch(from: Uint8Array): Promise<void> {
    const scan = async (set: RowSet): Promise<StateRowChange[]> =>
      (await this.store.connection.scan(rowRange(set, from), MAX_BATCH_BYTES)).map(rowOf);
    // The order matters: if the first scan sees a change, the second sees the copy that was written with it.
    const scans = await this.store.read(async () => [await scan(this.head.rows), await scan(this.oldRows)]);
    this.assertOpen();
    // Beyond the scan that ends first, the rows are not known yet.
    const [last] = scans.flatMap((rows) => rows.at(-1)?.key ?? []).toSorted((one, other) => Buffer.compare(one, other));
    this.next = last === undefined ? null : keyAfter(last);
    // The sort is stable, so a copy comes right after the current row that it overrides.
    const rows = scans.flat().toSorted((one, other) => Buffer.compare(one.key, other.key));
    rows.forEach(({ key, value }, at) => {
      const following = rows[at + 1];
      if (following !== undefined && Buffer.compare(key, following.key) === 0) return;
      if (value === null || last === undefined || Buffer.compare(key, last) > 0) return;
      this.fetched.push({ key, value });
      this.totals = tally(this.totals, rowRecord(this.head.rows, { key, value }), 1);
    });
  }

  private assertOpen(): void {
    if (this.isOpen) return;
    throw new LogStoreError('unavailable', `the view was closed, or not read for ${MAX_VIEW_IDLE_MS} ms`);
  }
}
