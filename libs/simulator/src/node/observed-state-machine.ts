import type { LogIndex, LogPosition, Term } from '@latchkey/raft';
import type { CheckpointedStateMachine, CommittedCommand, StateChanges, StateRestore } from '@latchkey/replica';
import type { ApplyResult } from '@latchkey/state-machine';

export type AppliedEntry = {
  readonly index: LogIndex;
  readonly term: Term;
  /** Null for an entry without one. */
  readonly command: Uint8Array | null;
  readonly result: ApplyResult | null;
};

/** Wraps the node service's state machine and reports every applied entry and restored checkpoint. */
export class ObservedStateMachine implements CheckpointedStateMachine<ApplyResult> {
  constructor(
    private readonly machine: CheckpointedStateMachine<ApplyResult>,
    private readonly onApplied: (entry: AppliedEntry) => void,
    private readonly onRestored: (position: LogPosition) => void,
  ) {}

  apply(entry: CommittedCommand): ApplyResult {
    const { index, term, command } = entry;
    const result = this.machine.apply(entry);
    this.onApplied({ index, term, command, result });
    return result;
  }

  advance(index: LogIndex, term: Term): void {
    this.machine.advance(index, term);
    this.onApplied({ index, term, command: null, result: null });
  }

  tidy(): void {
    this.machine.tidy?.();
  }

  takeChanges(): StateChanges {
    return this.machine.takeChanges();
  }

  changesSaved(index: LogIndex): void {
    this.machine.changesSaved(index);
  }

  beginRestore(): StateRestore {
    const restore = this.machine.beginRestore();
    return {
      add: (rows) => restore.add(rows),
      prepare: () => restore.prepare(),
      finish: (position) => {
        restore.finish(position);
        this.onRestored(position);
      },
    };
  }
}
