import type { LogIndex, SnapshotMeta } from '@latchkey/raft';
import { oneStep, schedulerOf, WORK_PER_STEP, type Steps } from '@latchkey/scheduler';
import { messageOf } from '@latchkey/text';
import { RESTORE_PAGE_BYTES } from '../limits.js';
import type { CheckpointView, StateRow } from '../ports/checkpoint-store.js';
import type { Clock } from '../ports/clock.js';
import { LogStoreError } from '../ports/log-store.js';
import type { StateRestore } from '../ports/state-machine.js';
import type { CheckpointOptions } from '../replica-api.js';

export type StateRestorerOptions<Outcome> = {
  readonly checkpoints: CheckpointOptions<Outcome>;
  readonly clock: Clock;
  /** Called once the state machine holds the restored state. */
  readonly onRestored: (meta: SnapshotMeta) => void;
};

/**
 * Restores the state machine from the latest checkpoint: first the rows page by page, then `StateRestore.prepare` step
 * by step. The scheduler runs both, so that messages and timers are not blocked (FAILURE-MODES 52). The
 * state machine keeps its old state until the end.
 */
export class StateRestorer<Outcome> {
  private inFlight: Promise<void> | null = null;
  private isCancelled = false;

  constructor(private readonly options: StateRestorerOptions<Outcome>) {}

  /**
   * Resolves when the state machine is restored, or after `cancel`. Calls must not overlap.
   * @param atLeast the index that the stored checkpoint is known to have reached
   * @throws LogStoreError `corrupt` if the rows are not a valid state; otherwise whatever the store throws
   */
  restore(atLeast: LogIndex): Promise<void> {
    this.inFlight = this.readCheckpoint(atLeast).finally(() => {
      this.inFlight = null;
    });
    return this.inFlight;
  }

  get isRestoring(): boolean {
    return this.inFlight !== null;
  }

  /** Resolves when the restore in progress, if any, has ended, whether or not it succeeded. */
  async idle(): Promise<void> {
    await this.inFlight?.catch(() => undefined);
  }

  /** Abandons the restore, leaving the state machine unchanged. Resolves when the read in flight has ended. */
  cancel(): Promise<void> {
    this.isCancelled = true;
    return this.idle();
  }

  private async readCheckpoint(atLeast: LogIndex): Promise<void> {
    const view = await this.options.checkpoints.store.openView();
    if (view === null) throw new LogStoreError('corrupt', `the checkpoint at ${atLeast} is gone`);
    try {
      if (view.meta.index < atLeast) {
        throw new LogStoreError('corrupt', `the checkpoint at ${atLeast} is gone, there is one at ${view.meta.index}`);
      }
      await this.readRows(view);
    } finally {
      // A failure to close is harmless: a store that cannot be reached holds no resources for this view.
      await view.close().catch(() => undefined);
    }
  }

  private async readRows(view: CheckpointView): Promise<void> {
    const { meta } = view;
    const restore = this.options.checkpoints.stateMachine.beginRestore();
    const scheduler = schedulerOf(this.options.clock);
    let reading = pageOf(view);
    try {
      for (let rows = await reading; rows !== null; rows = await reading) {
        if (this.isCancelled) return;
        // Prefetch the next page while the state machine processes this one.
        reading = pageOf(view);
        const page = rows;
        await scheduler.later(
          oneStep(() => orCorrupt(meta, () => restore.add(page))),
          'apply',
        );
      }
    } finally {
      await reading.catch(() => undefined);
    }
    await scheduler.share(this.finish(restore, meta), 'apply');
  }

  private *finish(restore: StateRestore, meta: SnapshotMeta): Steps {
    while (!this.isCancelled && orCorrupt(meta, () => restore.prepare())) yield WORK_PER_STEP;
    if (this.isCancelled) return;
    orCorrupt(meta, () => restore.finish({ index: meta.index, term: meta.term }));
    this.options.onRestored(meta);
  }
}

/** Starts reading a page. It may be awaited only a turn later, so a rejection must not count as unhandled. */
function pageOf(view: CheckpointView): Promise<readonly StateRow[] | null> {
  const page = view.nextPage(RESTORE_PAGE_BYTES);
  page.catch(() => undefined);
  return page;
}

/** Reports any error that the state machine throws for the stored rows as corruption. */
function orCorrupt<Result>(meta: SnapshotMeta, action: () => Result): Result {
  try {
    return action();
  } catch (cause) {
    const reason = messageOf(cause);
    throw new LogStoreError('corrupt', `the checkpoint at ${meta.index} cannot be restored: ${reason}`, { cause });
  }
}
