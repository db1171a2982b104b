import type { LogIndex, LogPosition, Term } from '@latchkey/raft';
import type {
  CheckpointedStateMachine,
  CommittedCommand,
  StateChanges,
  StateRestore,
  StepwiseApply,
} from '@latchkey/replica';
import type { ApplyResult } from '@latchkey/state-machine';

export type AppliedEntry = {
  readonly index: LogIndex;
  readonly term: Term;
  /** Null for a no-op or membership entry. */
  readonly command: Uint8Array | null;
  readonly result: ApplyResult | null;
};

/** Wraps the node service's state machine and reports every applied entry and restored checkpoint. */
export class ObservedStateMachine implements CheckpointedStateMachine<ApplyResult> {
  readonly stepwise: StepwiseApply<ApplyResult> | undefined;

  constructor(
    private readonly machine: CheckpointedStateMachine<ApplyResult>,
    private readonly onApplied: (entry: AppliedEntry) => void,
    private readonly onRestored: (position: LogPosition) => void,
  ) {
    if (machine.stepwise !== undefined) this.stepwise = observedSteps(machine.stepwise, onApplied);
  }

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

  get isTidy(): boolean | undefined {
    return this.machine.isTidy;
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

function observedSteps(
  stepwise: StepwiseApply<ApplyResult>,
  onApplied: (entry: AppliedEntry) => void,
): StepwiseApply<ApplyResult> {
  let begun: CommittedCommand | null = null;
  const observed = (result: ApplyResult | null): ApplyResult | null => {
    if (result !== null && begun !== null)
      onApplied({ index: begun.index, term: begun.term, command: begun.command, result });
    return result;
  };
  return {
    begin: (entry) => {
      begun = entry;
      return observed(stepwise.begin(entry));
    },
    resume: () => observed(stepwise.resume()),
  };
}
