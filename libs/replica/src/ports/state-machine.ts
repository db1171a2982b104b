import type { LogIndex, LogPosition, Term } from '@latchkey/raft';
import type { StateChanges, StateRow } from './checkpoint-store.js';

/** A committed entry as the state machine sees it. */
export type CommittedCommand = {
  readonly index: LogIndex;
  readonly term: Term;
  /** Wall clock of the leader that appended it, ms since 1970; data for display, never for a decision. */
  readonly proposedAtMs: number;
  /**
   * As passed to `Replica.propose`. An immutable view of a larger buffer: keeping any part retains the whole buffer.
   */
  readonly command: Uint8Array;
};

/**
 * The replicated state machine (Raft §2). It is called synchronously and in log order. A running process passes it each
 * committed entry at most once. After a restart, the entries that follow the latest checkpoint are applied again.
 *
 * An implementation must be deterministic: it must not depend on a clock, randomness, the locale or map order. It must
 * not throw for a bad command, but return a refusal as the outcome. An exception is a bug and stops the node.
 */
export interface StateMachine<Outcome> {
  apply(entry: CommittedCommand): Outcome;
  /** An entry without a command (no-op, membership) was committed at `index`. */
  advance(index: LogIndex, term: Term): void;
  /**
   * Housekeeping that no outcome depends on. Called soon after entries were applied and their callers were answered.
   */
  tidy?(): void;
  /** While this is true, `tidy` is not called. */
  readonly isTidy?: boolean | undefined;
  /** If present, it is used instead of `apply`. */
  readonly stepwise?: StepwiseApply<Outcome> | undefined;
}

/**
 * Applies an entry over several turns of the event loop, so that a large one cannot delay heartbeats. Until the outcome
 * is returned, readers and the state hash must show the state before the entry, and the replica neither applies another
 * entry nor calls `takeChanges`. `StateRestore.finish` must discard an unfinished entry.
 */
export interface StepwiseApply<Outcome> {
  /** Returns null if the entry is unfinished. */
  begin(entry: CommittedCommand): Outcome | null;
  /** Does a few milliseconds of the remaining work. Returns null if the entry is still unfinished. */
  resume(): Outcome | null;
}

/** A state machine whose state can be checkpointed, restored, and sent to another node. */
export interface CheckpointedStateMachine<Outcome> extends StateMachine<Outcome> {
  /**
   * Returns the changes since the last call, the last restore or the start. They are captured now, at a cost that does
   * not grow with the state; entries applied later are not included.
   */
  takeChanges(): StateChanges;
  /** The changes that `takeChanges` returned when the state was at `index` are now durable in the checkpoint store. */
  changesSaved(index: LogIndex): void;
  /** Starts building a new state from a checkpoint. The current state stays in use until `finish`. */
  beginRestore(): StateRestore;
}

export interface StateRestore {
  /** Adds the next rows of the checkpoint, in key order. @throws if they are not valid rows of a state */
  add(rows: readonly StateRow[]): void;
  /**
   * Called repeatedly after the last row. Does a millisecond or two of the remaining work, and returns false once none
   * is left, so that `finish` is quick.
   * @throws as `add` does
   */
  prepare(): boolean;
  /** Replaces the current state, in one step, with the restored one, which is the state at `position`. */
  finish(position: LogPosition): void;
}
