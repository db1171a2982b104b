import type { HardState, LogEntry, LogIndex, LogPosition, SnapshotMeta } from '@latchkey/raft';

/**
 * One atomic change of the durable Raft state. An empty batch writes nothing, but must still fail with `fenced` if
 * another process has claimed the store.
 */
export type PersistBatch = {
  readonly hardState: HardState | null;
  /** Drop every entry from this index on, before appending. */
  readonly truncateFrom: LogIndex | null;
  /** Consecutive; the first directly follows the log's last entry (after the truncation). */
  readonly entries: readonly LogEntry[];
};

export type DurableState = {
  readonly hardState: HardState;
  /** The last compacted entry (the paper's last included index and term); (0, 0) if the log was never compacted. */
  readonly base: LogPosition;
  /** The whole log, in order, from `base.index` + 1 on. */
  readonly entries: readonly LogEntry[];
  /** The latest checkpoint, which is not before `base`; null when there is none. Its rows are read by `CheckpointStore.openView`. */
  readonly checkpoint: SnapshotMeta | null;
};

/**
 * The persistent Raft state of exactly one node: currentTerm, votedFor and the log (Raft Figure 2). The driver calls
 * one method at a time and awaits it, except for `confirmClaim`.
 *
 * An implementation must guarantee:
 * - `persist` is atomic. Once it resolves, the batch survives a crash of the process or the machine.
 * - Entries are returned byte for byte, or `load` fails with a `LogStoreError` whose code is `corrupt`. A damaged log
 *   is never returned as a shorter one.
 */
export interface LogStore {
  /**
   * Reads the durable state and claims the store: this process becomes its only writer, and writes under any earlier
   * claim fail with `fenced`. A new store returns term 0, no vote and no entries. Called at startup, and again after
   * any failed `persist`.
   * @throws LogStoreError
   */
  load(): Promise<DurableState>;
  /**
   * Writes the batch atomically and durably.
   * @throws LogStoreError. After `outcomeUnknown` the batch may or may not be durable, so the driver must `load` again
   *   before it sends any message (FAILURE-MODES 27).
   */
  persist(batch: PersistBatch): Promise<void>;
  /**
   * Resolves only if this process still had its claim at some moment during the call, so it must not use a cache. A
   * cluster's only voter calls it before it responds to reads and lease renewals. Without this method it persists an
   * empty batch, which waits for the writes before it. May overlap a write, but not `load` or itself.
   * @throws LogStoreError `fenced` if another process has claimed the store; otherwise as `persist` does
   */
  confirmClaim?(): Promise<void>;
  /** Allows calls of `confirmClaim` to overlap, so that on a slow store a renewal need not wait for an earlier one. */
  readonly overlapsConfirmations?: boolean;
  /**
   * Durably marks the store so that builds which do not support this cluster version refuse to load it. Idempotent. Without
   * it, such a build stops when it applies the raise. @throws LogStoreError as `persist` does
   */
  requireClusterVersion?(version: number): Promise<void>;
  /** Releases the store's resources. Idempotent. */
  close(): Promise<void>;
}

export type LogStoreErrorCode =
  /** The write may or may not be durable. */
  | 'outcomeUnknown'
  /** The store cannot be reached or used at the moment; trying again later may work. */
  | 'unavailable'
  /** Another process has claimed the store since; this one must stop. */
  | 'fenced'
  /** What was read is not what was written; a person or a peer must repair it. */
  | 'corrupt'
  /** The store belongs to another node or cluster. */
  | 'foreign'
  /** The database's settings, or an I/O error that only a restart clears, would break the durability guarantee. */
  | 'unsafe';

export type LogStoreErrorOptions = ErrorOptions & {
  readonly summary?: string;
  /** With `corrupt`: the store is readable, but older than what this process wrote. The node marks it as lost. */
  readonly isRollback?: boolean;
};

export class LogStoreError extends Error {
  override readonly name = 'LogStoreError';
  /** Message that is safe to expose on status endpoints: no addresses, names or text from a database or library. */
  readonly summary: string;
  readonly isRollback?: boolean;
  constructor(
    readonly code: LogStoreErrorCode,
    message: string,
    { summary = 'the store cannot be used', isRollback, ...options }: LogStoreErrorOptions = {},
  ) {
    super(message, options);
    this.summary = summary;
    if (isRollback === true) this.isRollback = true;
  }

  /** Makes `instanceof` match by name too, because a plug-in may import this class from another copy of the package. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    const isOtherCopy = this === LogStoreError && value instanceof Error && value.name === 'LogStoreError';
    return isOtherCopy || super[Symbol.hasInstance](value);
  }
}
