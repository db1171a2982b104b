import { invariant, type LogPosition, type SnapshotMeta } from '@latchkey/raft';
import {
  LogStoreError,
  MAX_READ_ROWS,
  type Checkpoint,
  type CheckpointStore,
  type CheckpointView,
  type SnapshotInstallation,
  type SnapshotStaging,
  type StateChanges,
} from '@latchkey/replica';
import { eventLoopScheduler, oneStep } from '@latchkey/scheduler';
import type { RecordFile } from '../file/record-file.js';
import type { Change } from '../file/records.js';
import { garbageEntries } from '../log/log-entries.js';
import { readHead } from '../log/log-head.js';
import type { StoreDirectory } from '../store-directory.js';
import { checkpointRecord, readCheckpoint, tally, type StoredCheckpoint } from './checkpoint-record.js';
import { otherGenerations } from './generation.js';
import { LmdbCheckpointView } from './lmdb-checkpoint-view.js';
import { LmdbStaging } from './lmdb-staging.js';
import { RowCodec } from './state-rows.js';

/** Operations that need both files lock the state file first. */
export class LmdbCheckpointStore implements CheckpointStore {
  private staging: LmdbStaging | null = null;

  constructor(private readonly directory: StoreDirectory) {}

  async save({ meta, changes }: Checkpoint): Promise<void> {
    const files = this.directory.owned();
    const { log, state, segments } = files;
    await state.exclusive(async () => {
      const { generation, totals, meta: previous } = readCheckpoint(files);
      invariant(meta.index >= (previous?.index ?? 1), `checkpoint ${meta.index} is older than the stored one`);
      invariant(
        meta.index <= segments.end(readHead(log)).lastIndex,
        `checkpoint ${meta.index} is beyond the end of the log`,
      );
      await state.commitPages(recordsOf(changes, state, { generation, meta, totals }));
    });
  }

  async readRows(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | null)[]> {
    invariant(keys.length <= MAX_READ_ROWS, 'too many rows were requested at once');
    // Reads are synchronous: a caller's loop would otherwise starve the event loop.
    return eventLoopScheduler.later(
      oneStep(() => this.rowsOf(keys)),
      'clients',
    );
  }

  private rowsOf(keys: readonly Uint8Array[]): readonly (Uint8Array | null)[] {
    const { log, state } = this.directory.owned();
    const codec = new RowCodec(readHead(log).generation);
    return keys.map((key) => {
      const found = state.get(codec.keyOf(key));
      return found === null ? null : codec.decode(found).value;
    });
  }

  async openView(): Promise<CheckpointView | null> {
    const files = this.directory.owned();
    const checkpoint = readCheckpoint(files);
    return checkpoint.meta === null ? null : new LmdbCheckpointView(files.state, checkpoint, checkpoint.meta);
  }

  async compactLog({ index, term }: LogPosition, signal?: AbortSignal): Promise<void> {
    const files = this.directory.owned();
    await files.log.exclusive(async () => {
      const { meta } = readCheckpoint(files);
      invariant(index <= (meta?.index ?? 0), 'the log was compacted beyond the checkpoint');
      await files.segments.compact({ index, term });
    });
    await this.collectGarbage(signal);
  }

  async stageSnapshot(snapshot: SnapshotMeta): Promise<SnapshotStaging> {
    const { state } = this.directory.owned();
    await this.staging?.discard();
    // If this collection fails, the next compaction repeats it and reports the error.
    this.staging = new LmdbStaging(snapshot, state, () => void this.collectGarbage().catch(() => undefined));
    return this.staging;
  }

  async installSnapshot({ staging, hardState, keepsTail }: SnapshotInstallation): Promise<void> {
    const files = this.directory.owned();
    const { log, state, segments } = files;
    const staged = this.staging;
    invariant(staged === staging && staged.isOpen, 'a snapshot was installed that is not staged');
    const { snapshot, generation, totals } = staged;
    await state.exclusive(async () => {
      const { meta } = readCheckpoint(files);
      invariant(snapshot.index >= (meta?.index ?? 1), 'the snapshot is older than the checkpoint');
      invariant(!keepsTail || snapshot.index <= segments.end(readHead(log)).lastIndex, 'the log has no tail to keep');
      if (!staged.isOpen) throw new LogStoreError('unavailable', 'the staged snapshot was discarded');
      staged.isOpen = false;
      await state.commit([checkpointRecord({ generation, meta: snapshot, totals })]);
      // This commit is the atomic step: until the head names the generation, it is garbage.
      const base = { index: snapshot.index, term: snapshot.term };
      await log.exclusive(() => segments.install({ base, generation, hardState, keepsTail }));
    });
  }

  /** Deletes the entries and rows of a history that the head no longer names, and any staged snapshot. */
  async discardHistory(): Promise<void> {
    if (this.staging !== null) this.staging.isOpen = false;
    await this.collectGarbage();
  }

  private async collectGarbage(signal?: AbortSignal): Promise<void> {
    const { log, state, segments } = this.directory.owned();
    await segments.removeUnused();
    await log.sweep(() => garbageEntries(readHead(log)), signal);
    await state.sweep(() => {
      log.assertOwner();
      const staged = this.staging?.isOpen === true ? [this.staging.generation] : [];
      return otherGenerations([readHead(log).generation, ...staged]);
    }, signal);
  }
}

/** The last page is the checkpoint's own record, whose totals are updated on the way. */
function* recordsOf(changes: StateChanges, state: RecordFile, checkpoint: StoredCheckpoint): Generator<Change[]> {
  const codec = new RowCodec(checkpoint.generation);
  for (const page of changes) {
    yield page.map(({ key, value }) => {
      const change = value === null ? { key: codec.keyOf(key), value } : codec.encode({ key, value });
      const replaced = state.get(change.key);
      if (replaced !== null) tally(checkpoint.totals, replaced, -1);
      if (change.value !== null) tally(checkpoint.totals, change, 1);
      return change;
    });
  }
  yield [checkpointRecord(checkpoint)];
}
