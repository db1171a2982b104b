import { invariant, type LogPosition, type SnapshotMeta } from '@latchkey/raft';
import {
  LogStoreError,
  MAX_READ_ROWS,
  type Checkpoint,
  type CheckpointStore,
  type CheckpointView,
  type SnapshotInstallation,
  type SnapshotStaging,
  type StateRowChange,
} from '@latchkey/replica';
import { KeyValueCheckpointView } from './checkpoint-view.js';
import type { ClaimedStore, Update } from './claimed-store.js';
import type { Head } from './head.js';
import type { KeyValueChange } from './key-value-store.js';
import { MAX_OPEN_VIEWS } from './limits.js';
import { garbageEntries } from './log-entries.js';
import { corruption, keyAfter, type KeyRange } from './records.js';
import { batchesOf, newRowSet, otherRowSets, rowKey, rowOf, rowRange, rowRecord, tally } from './row-set.js';
import type { RowSet } from './row-set.js';
import { SerialQueue } from './serial-queue.js';
import { KeyValueStaging } from './staging.js';

/**
 * A checkpoint that fits one batch is one write. A larger one is first written as a journal, which one write then makes
 * part of the checkpoint, and is afterwards moved into the rows batch by batch. No write is large, so the store needs no
 * large transactions and the log is not held up.
 */
export class KeyValueCheckpointStore implements CheckpointStore {
  /** Operations that take several writes to change the rows, or that need all rows in place. */
  private readonly operations = new SerialQueue();
  private views: KeyValueCheckpointView[] = [];
  private staging: KeyValueStaging | null = null;
  private journalInProgress: RowSet | null = null;

  constructor(private readonly store: ClaimedStore) {}

  save(checkpoint: Checkpoint): Promise<void> {
    return this.operations.run(async () => {
      await this.applyJournal();
      const journal = (this.journalInProgress = newRowSet());
      try {
        await this.commit(checkpoint, journal);
      } finally {
        this.journalInProgress = null;
      }
      await this.applyJournal();
    });
  }

  async readRows(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | null)[]> {
    invariant(keys.length <= MAX_READ_ROWS, 'too many rows were requested at once');
    const head = await this.store.head();
    // A row moves from the journal to the rows, so it is found if they are read in that order.
    const pending = head.journal === null ? [] : await this.getRows(head.journal.rows, keys);
    const rows = await this.getRows(head.rows, keys);
    // A snapshot was installed meanwhile, and the rows that it replaced may be deleted already.
    if ((await this.store.head()).rows !== head.rows) return this.readRows(keys);
    return keys.map((_, at) => (pending[at] ?? rows[at])?.value ?? null);
  }

  openView(): Promise<CheckpointView | null> {
    return this.operations.run(async () => {
      await this.applyJournal();
      const head = await this.store.head();
      if (head.checkpoint === null) return null;
      if (this.openViews().length >= MAX_OPEN_VIEWS)
        throw new LogStoreError('unavailable', `${MAX_OPEN_VIEWS} views are open already`);
      const view = new KeyValueCheckpointView(this.store, head, head.checkpoint);
      this.views.push(view);
      return view;
    });
  }

  async compactLog({ index, term }: LogPosition, signal?: AbortSignal): Promise<void> {
    await this.store.update((head) => {
      invariant(index <= (head.checkpoint?.index ?? 0), 'the log was compacted beyond the checkpoint');
      return index > head.base.index ? { head: { ...head, base: { index, term } } } : null;
    });
    await this.collectGarbage(signal);
  }

  async stageSnapshot(snapshot: SnapshotMeta): Promise<SnapshotStaging> {
    const staging = new KeyValueStaging(this.store, snapshot);
    await this.replaceStaging(staging);
    return staging;
  }

  async installSnapshot({ staging, hardState, keepsTail }: SnapshotInstallation): Promise<void> {
    const staged = this.staging;
    invariant(staged === staging, 'a snapshot was installed that is not staged');
    const { snapshot, rows } = staged;
    const install = (head: Head): Update => {
      invariant(snapshot.index >= (head.checkpoint?.index ?? 1), 'the snapshot is older than the checkpoint');
      invariant(!keepsTail || snapshot.index <= head.lastIndex, 'the log has no tail to keep');
      staged.assertOpen();
      staged.isOpen = false;
      const base = { index: snapshot.index, term: snapshot.term };
      const lastIndex = keepsTail ? head.lastIndex : snapshot.index;
      const state = { checkpoint: snapshot, rows, totals: staged.totals, journal: null };
      return { head: { hardState: hardState ?? head.hardState, base, lastIndex, ...state } };
    };
    await this.operations.run(() => this.store.update(install));
  }

  /** Runs `reset`, which empties the head, and deletes the old entries and rows. */
  async discardHistory(reset: () => Promise<void>): Promise<void> {
    await this.operations.run(reset);
    await this.replaceStaging(null);
  }

  private async replaceStaging(staging: KeyValueStaging | null): Promise<void> {
    if (this.staging !== null) this.staging.isOpen = false;
    this.staging = staging;
    await this.collectGarbage();
  }

  private async commit({ meta, changes }: Checkpoint, journal: RowSet): Promise<void> {
    let rowCount = 0;
    for (const { rows, isLast } of batchesOf(changes)) {
      const isOnlyBatch = isLast && rowCount === 0;
      rowCount += rows.length;
      const committed = { checkpoint: meta, journal: { rows: journal, rowCount } };
      await this.store.update((head) => {
        invariant(meta.index >= (head.checkpoint?.index ?? 1), `checkpoint ${meta.index} is older than the stored one`);
        invariant(meta.index <= head.lastIndex, `checkpoint ${meta.index} is beyond the end of the log`);
        if (isOnlyBatch) return this.changeRows({ ...head, checkpoint: meta }, rows);
        return { changes: rows.map((row) => rowRecord(journal, row)), head: isLast ? { ...head, ...committed } : head };
      });
    }
  }

  /** Also finishes the journal of a save that failed, or of an earlier process. */
  private async applyJournal(): Promise<void> {
    const progress: { isDone: boolean; next?: Uint8Array } = { isDone: false };
    while (!progress.isDone) {
      await this.store.update(async (head) => {
        const { journal } = head;
        progress.isDone = journal === null;
        if (journal === null) return null;
        const records = await this.store.connection.scan(rowRange(journal.rows, progress.next));
        const rows = records.map(rowOf);
        const last = rows.at(-1);
        if (last === undefined) throw corruption(`${journal.rowCount} changed rows of the checkpoint are missing`);
        progress.next = keyAfter(last.key);
        const rowCount = journal.rowCount - rows.length;
        const update = await this.changeRows(
          { ...head, journal: rowCount > 0 ? { ...journal, rowCount } : null },
          rows,
        );
        return { ...update, changes: [...update.changes, ...records.map(({ key }) => ({ key, value: null }))] };
      });
    }
  }

  private async changeRows(head: Head, rows: readonly StateRowChange[]): Promise<Required<Update>> {
    const keys = rows.map(({ key }) => rowKey(head.rows, key));
    const values = await this.store.connection.get(keys);
    const changes: KeyValueChange[] = [];
    const before: StateRowChange[] = [];
    let { totals } = head;
    rows.forEach((row, at) => {
      const [key = rowKey(head.rows, row.key), value = null] = [keys[at], values[at]];
      before.push(value === null ? { key: row.key, value } : rowOf({ key, value }));
      if (value !== null) totals = tally(totals, { key, value }, -1);
      const change = row.value === null ? { key, value: null } : rowRecord(head.rows, row);
      if (change.value !== null) totals = tally(totals, change, 1);
      changes.push(change);
    });
    for (const view of this.openViews())
      if (view.head.rows === head.rows) changes.push(...(await view.copiesOf(before)));
    return { head: { ...head, totals }, changes };
  }

  private async getRows(set: RowSet, rowKeys: readonly Uint8Array[]): Promise<(StateRowChange | null)[]> {
    const keys = rowKeys.map((key) => rowKey(set, key));
    const values = await this.store.connection.get(keys);
    return keys.map((key, at) => {
      const value = values[at] ?? null;
      return value === null ? null : rowOf({ key, value });
    });
  }

  private openViews(): readonly KeyValueCheckpointView[] {
    this.views = this.views.filter(({ isOpen }) => isOpen);
    return this.views;
  }

  private async collectGarbage(signal?: AbortSignal): Promise<void> {
    // Continues after the last deleted key, because some stores are slow to skip keys that were just deleted.
    const progress: { next: Buffer | null } = { next: Buffer.alloc(0) };
    while (progress.next !== null) {
      if (signal?.aborted === true) return;
      const from = progress.next;
      await this.store.update(async (head) => {
        progress.next = null;
        for (const { start, end } of this.garbage(head)) {
          const records = await this.store.connection.scan({ start: start.compare(from) < 0 ? from : start, end });
          const last = records.at(-1);
          if (last === undefined) continue;
          progress.next = keyAfter(last.key);
          return { changes: records.map(({ key }) => ({ key, value: null })) };
        }
        return null;
      });
    }
  }

  /** In key order. */
  private garbage(head: Head): KeyRange[] {
    const staged = this.staging?.isOpen === true ? this.staging.rows : null;
    const viewed = this.openViews().flatMap((view) => [view.head.rows, view.oldRows]);
    const live = [head.rows, head.journal?.rows ?? null, this.journalInProgress, staged, ...viewed];
    return [...garbageEntries(head), ...otherRowSets(live.filter((set) => set !== null))];
  }
}
