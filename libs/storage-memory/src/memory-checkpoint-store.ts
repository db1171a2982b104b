import { invariant, type LogPosition, type SnapshotMeta } from '@latchkey/raft';
import {
  LogStoreError,
  MAX_READ_ROWS,
  type Checkpoint,
  type CheckpointStore,
  type CheckpointView,
  type SnapshotInstallation,
  type SnapshotStaging,
  type StateRow,
  type StateRowChange,
} from '@latchkey/replica';
import { eachInSteps, eventLoopScheduler, WORK_PER_STEP, type Scheduler, type Steps } from '@latchkey/scheduler';
import type { MemoryDisk, MemoryProcess, RowsByKey } from './memory-disk.js';
import { MemoryCheckpointView } from './memory-checkpoint-view.js';
import { copyOfRow, inKeyOrder, rowKeyOf } from './memory-rows.js';

const MAX_CHANGES_IN_PLACE = 8 * WORK_PER_STEP;

/**
 * The checkpoints on a memory disk, of the same process as the `MemoryLogStore` that is made on it beside this one.
 * It meets the whole contract except durability.
 */
export class MemoryCheckpointStore implements CheckpointStore {
  private readonly process: MemoryProcess;
  private staging: MemoryStaging | null = null;

  constructor(
    private readonly disk: MemoryDisk,
    private readonly scheduler: Scheduler = eventLoopScheduler,
  ) {
    this.process = disk.join('checkpoints');
  }

  async save(checkpoint: Checkpoint): Promise<void> {
    this.assertOwner();
    await this.scheduler.later(this.saveInSteps(checkpoint));
  }

  private *saveInSteps({ meta, changes }: Checkpoint): Steps {
    const taken: StateRowChange[] = [];
    for (const page of changes) {
      for (const { key, value } of page) taken.push({ key: key.slice(), value: value === null ? null : value.slice() });
      yield page.length;
    }
    const stored = this.disk.checkpoint?.rows ?? new Map<string, StateRow>();
    // Nobody may see half of a save, so changes that take several steps go into a copy.
    const rows: RowsByKey = taken.length > MAX_CHANGES_IN_PLACE ? new Map() : stored;
    const change = ({ key, value }: StateRowChange): void => {
      if (value === null) rows.delete(rowKeyOf(key));
      else rows.set(rowKeyOf(key), { key, value });
    };
    if (rows !== stored) {
      yield* eachInSteps(stored, ([key, row]) => rows.set(key, row));
      yield* eachInSteps(taken.splice(0), change);
    }
    this.assertOwner();
    const { checkpoint, base, entries } = this.disk;
    invariant(
      meta.index >= (checkpoint?.meta.index ?? 1),
      `checkpoint ${meta.index} is older than the stored checkpoint`,
    );
    invariant(meta.index <= base.index + entries.length, `checkpoint ${meta.index} is beyond the end of the log`);
    taken.forEach(change);
    this.disk.checkpoint = { meta, rows };
  }

  async readRows(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | null)[]> {
    this.assertOwner();
    invariant(keys.length <= MAX_READ_ROWS, 'too many rows in one lookup');
    const rows = this.disk.checkpoint?.rows;
    return keys.map((key) => rows?.get(rowKeyOf(key))?.value.slice() ?? null);
  }

  async openView(): Promise<CheckpointView | null> {
    this.assertOwner();
    const { checkpoint } = this.disk;
    if (checkpoint === null) return null;
    const rows = await this.scheduler.share(inKeyOrder([...checkpoint.rows.values()]), 'background');
    return new MemoryCheckpointView(checkpoint.meta, rows, this.scheduler);
  }

  async compactLog(base: LogPosition): Promise<void> {
    this.assertOwner();
    const { checkpoint, base: before } = this.disk;
    invariant(base.index <= (checkpoint?.meta.index ?? 0), `the log was to be compacted beyond the checkpoint`);
    if (base.index <= before.index) return;
    this.disk.entries = this.disk.entries.slice(base.index - before.index);
    this.disk.base = base;
  }

  async stageSnapshot(snapshot: SnapshotMeta): Promise<SnapshotStaging> {
    this.assertOwner();
    await this.staging?.discard();
    this.staging = new MemoryStaging(snapshot);
    return this.staging;
  }

  async installSnapshot({ staging, hardState, keepsTail }: SnapshotInstallation): Promise<void> {
    this.assertOwner();
    invariant(staging === this.staging && this.staging !== null, 'a snapshot was installed that is not staged');
    const { snapshot } = staging;
    const { disk } = this;
    const lastIndex = disk.base.index + disk.entries.length;
    invariant(snapshot.index >= (disk.checkpoint?.meta.index ?? 1), 'the snapshot is older than the checkpoint');
    invariant(!keepsTail || snapshot.index <= lastIndex, 'the log ends before the snapshot: there is no tail to keep');
    disk.entries = keepsTail ? disk.entries.slice(snapshot.index - disk.base.index) : [];
    disk.base = { index: snapshot.index, term: snapshot.term };
    disk.checkpoint = { meta: snapshot, rows: this.staging.takeRows() };
    if (hardState !== null) disk.hardState = hardState;
    this.staging = null;
  }

  private assertOwner(): void {
    invariant(!this.process.isClosed, 'a closed store was used');
    if (this.disk.owner === this.process) return;
    throw new LogStoreError('fenced', 'another process has loaded this disk since, or this one has not yet');
  }
}

class MemoryStaging implements SnapshotStaging {
  private rows: RowsByKey | null = new Map();

  constructor(readonly snapshot: SnapshotMeta) {}

  async append(rows: readonly StateRow[]): Promise<void> {
    if (this.rows === null) throw new LogStoreError('unavailable', 'the staging is discarded');
    for (const row of rows) this.rows.set(rowKeyOf(row.key), copyOfRow(row));
  }

  async discard(): Promise<void> {
    this.rows = null;
  }

  takeRows(): RowsByKey {
    const { rows } = this;
    invariant(rows !== null, 'a discarded snapshot was installed');
    this.rows = null;
    return rows;
  }
}
