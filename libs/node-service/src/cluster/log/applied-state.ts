import type { LogIndex, LogPosition, Term } from '@latchkey/raft';
import {
  ENTRY_COST_MS,
  type CheckpointedStateMachine,
  type Clock,
  type CommittedCommand,
  type StateChanges,
  type StateRestore,
  type StateRow,
  type StepwiseApply,
} from '@latchkey/replica';
import { schedulerOf } from '@latchkey/scheduler';
import type { ApplyResult, StateMachine, StateReader } from '@latchkey/state-machine';
import { ResultParts } from './result-parts.js';

/**
 * Called right after each entry is applied, in the same turn of the event loop. It must be quick, and must not throw.
 */
export type ApplyListener = (result: ApplyResult, proposedAtMs: number) => void;

/** Called when the state was replaced by a checkpoint or a leader's snapshot. It must not throw. */
export type ReplacementListener = () => void;

/** The state machine as the replica drives it, and as the rest of the node follows it. */
export class AppliedState implements CheckpointedStateMachine<ApplyResult> {
  private readonly applyListeners: ApplyListener[] = [];
  private readonly partListeners = new Set<ApplyListener>();
  private readonly replacementListeners: ReplacementListener[] = [];
  private readonly parts: ResultParts;
  /** The proposal time of the entry that is being applied in steps. */
  private proposedAtMs = 0;
  private unsaved: StateChanges[] = [];

  readonly stepwise: StepwiseApply<ApplyResult> = {
    begin: (entry) => {
      this.proposedAtMs = entry.proposedAtMs;
      const result = this.machine.beginApply(entry);
      return result === null ? null : this.tell(result, entry.proposedAtMs, false);
    },
    resume: () => {
      const result = this.machine.continueApply();
      return result === null ? null : this.tell(result, this.proposedAtMs, this.parts.isLarge(result));
    },
  };

  constructor(
    private readonly machine: CheckpointedStateMachine<ApplyResult> &
      Pick<StateMachine, 'beginApply' | 'continueApply'>,
    /** Reads of this node's applied state. */
    readonly reader: StateReader,
    private readonly clock: Pick<Clock, 'nowMs' | 'defer'>,
  ) {
    this.parts = new ResultParts(schedulerOf(clock), (part, proposedAtMs) => {
      for (const listener of this.partListeners) listener(part, proposedAtMs);
    });
  }

  /** Adds a listener for applied entries. Listeners are called in the order in which they were added. */
  onApply(listener: ApplyListener): void {
    this.applyListeners.push(listener);
  }

  /**
   * Like `onApply`, for a listener that goes through all grants or events. It gets those of a large entry in parts, in
   * later turns, when the state may be newer. Parts that are pending when the state is replaced are dropped.
   */
  onApplyInParts(listener: ApplyListener): void {
    this.onApply(listener);
    this.partListeners.add(listener);
  }

  /**
   * Adds a listener for when the state jumps to a later one without the entries in between, which includes loading the
   * checkpoint at the start. It is called in the same turn, before another entry is applied and before any read, so
   * that code that follows the entries can read the state again.
   */
  onReplaced(listener: ReplacementListener): void {
    this.replacementListeners.push(listener);
  }

  apply(entry: CommittedCommand): ApplyResult {
    return this.tell(this.machine.apply(entry), entry.proposedAtMs, false);
  }

  advance(index: LogIndex, term: Term): void {
    this.machine.advance(index, term);
  }

  get isTidy(): boolean | undefined {
    return this.machine.isTidy;
  }

  tidy(): void {
    this.machine.tidy?.();
  }

  takeChanges(): StateChanges {
    const changes = this.machine.takeChanges();
    this.unsaved.push(changes);
    return changes;
  }

  /** What turns the last saved checkpoint into the present state, in order. Only for a replica that has ended. */
  unsavedChanges(): StateChanges {
    this.takeChanges();
    return this.unsaved.flatMap((changes) => [...changes]);
  }

  changesSaved(index: LogIndex): void {
    this.unsaved = [];
    this.machine.changesSaved(index);
  }

  beginRestore(): StateRestore {
    const restore = this.machine.beginRestore();
    return {
      add: (rows: readonly StateRow[]) => restore.add(rows),
      prepare: () => restore.prepare(),
      finish: (position: LogPosition) => {
        restore.finish(position);
        this.unsaved = [];
        this.parts.clear();
        for (const listener of this.replacementListeners) listener();
      },
    };
  }

  private tell(result: ApplyResult, proposedAtMs: number, needsParts: boolean): ApplyResult {
    // The replica charges for one response per entry.
    if (result.outcomesByBatch !== undefined)
      schedulerOf(this.clock).charge((result.outcomesByBatch.length - 1) * ENTRY_COST_MS);
    const isDeferred = needsParts || !this.parts.isEmpty;
    for (const listener of this.applyListeners) {
      if (!isDeferred || !this.partListeners.has(listener)) listener(result, proposedAtMs);
    }
    if (isDeferred) this.parts.add(result, proposedAtMs);
    return result;
  }
}
