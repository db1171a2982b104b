import type { Effect, HardState, LogEntry, LogIndex, PersistId } from '@latchkey/raft';
import { ENTRY_OVERHEAD_BYTES } from '../limits.js';
import type { Clock } from '../ports/clock.js';
import type { LogStore, PersistBatch } from '../ports/log-store.js';

type PersistEffect = Extract<Effect, { readonly type: 'persist' }>;

/** A batch that became durable. */
export type DurableBatch = PersistBatch & {
  /** This persist effect and all before it are durable now. */
  readonly lastPersistId: PersistId;
  readonly byteCount: number;
  /** Time the store took. */
  readonly durationMs: number;
};

/** A store operation other than a batch. It starts after all earlier writes, and later writes wait for it. */
export type StoreBarrier = {
  readonly run: () => Promise<void>;
  /** Called when the operation, and therefore every earlier write, is durable. */
  readonly onDurable: () => void;
};

type GatheringBatch = {
  hardState: HardState | null;
  truncateFrom: LogIndex | null;
  entries: LogEntry[];
  lastPersistId: PersistId;
  byteCount: number;
};

export type PersistPipelineOptions = {
  readonly logStore: LogStore;
  readonly clock: Clock;
  readonly maxBatchBytes: number;
  readonly onDurable: (batch: DurableBatch) => void;
  /** Called when a write fails. The pipeline writes nothing after that. */
  readonly onFailed: (error: unknown) => void;
};

/**
 * Group commit: one write is in flight at a time, and the `persist` effects that arrive meanwhile are merged into the
 * next. A pipeline belongs to one `RaftRun`, and is discarded with it after a failed write.
 */
export class PersistPipeline {
  private waiting: (GatheringBatch | StoreBarrier)[] = [];
  private inFlight: Promise<void> | null = null;
  private closed = false;

  constructor(private readonly options: PersistPipelineOptions) {}

  /** Bytes of the entries queued behind the write in flight. */
  get waitingBytes(): number {
    return this.waiting.reduce((sum, next) => sum + ('run' in next ? 0 : next.byteCount), 0);
  }

  get isWriting(): boolean {
    return this.inFlight !== null;
  }

  /** Queues the effect. Nothing is written until `startNext`. */
  add(effect: PersistEffect): void {
    if (this.closed) return;
    const byteCount = byteCountOf(effect.entries);
    const last = this.waiting.at(-1);
    if (last === undefined || 'run' in last || this.isFullFor(last, byteCount)) {
      this.waiting.push({
        hardState: effect.hardState,
        truncateFrom: effect.truncateFrom,
        entries: effect.entries.slice(),
        lastPersistId: effect.persistId,
        byteCount,
      });
      return;
    }
    mergeInto(last, effect);
    last.byteCount += byteCount;
  }

  /** Queues a barrier. Effects are not merged across it. */
  addBarrier(barrier: StoreBarrier): void {
    if (!this.closed) this.waiting.push(barrier);
  }

  /** Begins the next write unless one is in flight. */
  startNext(): void {
    if (this.inFlight !== null || this.closed) return;
    const next = this.waiting.shift();
    if (next === undefined) return;
    if ('run' in next) {
      this.follow(next.run(), next.onDurable);
      return;
    }
    const startedAtMs = this.options.clock.nowMs();
    this.follow(this.write(next), () => {
      const { hardState, truncateFrom, entries, lastPersistId, byteCount } = next;
      const durationMs = this.options.clock.nowMs() - startedAtMs;
      this.options.onDurable({ hardState, truncateFrom, entries, lastPersistId, byteCount, durationMs });
    });
  }

  /** Writes nothing more and reports nothing more; resolves when the write in flight has ended. */
  async close(): Promise<void> {
    this.closed = true;
    this.waiting = [];
    await this.inFlight;
  }

  private isFullFor(batch: GatheringBatch, byteCount: number): boolean {
    return batch.byteCount > 0 && batch.byteCount + byteCount > this.options.maxBatchBytes;
  }

  private follow(written: Promise<void>, onDurable: () => void): void {
    this.inFlight = written.then(
      () => {
        this.inFlight = null;
        if (!this.closed) onDurable();
      },
      (error: unknown) => {
        this.inFlight = null;
        if (this.closed) return;
        this.closed = true;
        this.waiting = [];
        this.options.onFailed(error);
      },
    );
  }

  private write(batch: GatheringBatch): Promise<void> {
    // A merged truncation may have removed all the entries of the batch.
    if (batch.hardState === null && batch.truncateFrom === null && batch.entries.length === 0) return Promise.resolve();
    try {
      return Promise.resolve(this.options.logStore.persist(batch));
    } catch (error) {
      return Promise.reject(error);
    }
  }
}

/**
 * Merges `effect` into the batch: the last hard state and the lowest truncation win, and truncated entries are dropped.
 */
function mergeInto(batch: GatheringBatch, effect: PersistEffect): void {
  batch.lastPersistId = effect.persistId;
  if (effect.hardState !== null) batch.hardState = effect.hardState;
  if (effect.truncateFrom !== null) truncate(batch, effect.truncateFrom);
  for (const entry of effect.entries) batch.entries.push(entry);
}

function truncate(batch: GatheringBatch, truncateFrom: LogIndex): void {
  const first = batch.entries[0];
  // Entries that never reached the store need no truncation there.
  if (first === undefined || truncateFrom < first.index) {
    const reachesFurther = batch.truncateFrom === null || truncateFrom < batch.truncateFrom;
    if (reachesFurther) batch.truncateFrom = truncateFrom;
  }
  if (first === undefined) return;
  const surviving = Math.max(0, truncateFrom - first.index);
  if (surviving >= batch.entries.length) return;
  batch.byteCount -= byteCountOf(batch.entries.slice(surviving));
  batch.entries.length = surviving;
}

function byteCountOf(entries: readonly LogEntry[]): number {
  let byteCount = 0;
  for (const entry of entries) {
    byteCount += ENTRY_OVERHEAD_BYTES + (entry.type === 'command' ? entry.data.byteLength : 0);
  }
  return byteCount;
}
