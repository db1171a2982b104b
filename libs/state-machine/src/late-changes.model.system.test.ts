import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import type { StateChanges } from './rows/state-rows.js';
import { applyStep, workloads, type WorkloadStep } from './test-support/arbitrary-workload.js';
import { everythingReadable } from './test-support/everything-readable.js';
import { expectSame } from './test-support/expect-same.js';
import { RowStore } from './test-support/row-store.js';
import { TestMachine } from './test-support/test-machine.js';

const SEED = 7_341;
const PROPERTY_RUNS = 150;
const STEPS = 90;

type Position = { readonly index: number; readonly term: number };

/** A node that saves each checkpoint only when it captures the next one. It records the steps that it has applied. */
class LateSaver {
  private readonly machine = new TestMachine();
  private readonly store = new RowStore();
  private readonly appliedSteps: WorkloadStep[] = [];
  private pending: { readonly changes: StateChanges; readonly at: Position; readonly since: WorkloadStep[] } | null =
    null;

  step(step: WorkloadStep): void {
    if (step.type === 'take') {
      this.save();
      const at = { index: this.machine.state.lastApplied, term: this.machine.term };
      this.pending = { changes: this.machine.state.takeChanges(), at, since: [] };
      return;
    }
    applyStep(this.machine, step);
    this.appliedSteps.push(step);
    this.pending?.since.push(step);
  }

  /** Saves the pending checkpoint, and checks that restoring it and replaying gives the same results and state. */
  save(): void {
    if (this.pending === null) return;
    const { changes, at, since } = this.pending;
    const restarted = new TestMachine();
    this.store.save(changes).restoreInto(restarted.state, at);
    const twin = this.twinAt(at);
    for (const step of since) expectSame(applyStep(restarted, step), applyStep(twin, step));
    expectSame(everythingReadable(restarted.state), everythingReadable(this.machine.state));
  }

  /** Builds a second machine by replaying the steps up to this position. */
  private twinAt({ index }: Position): TestMachine {
    const twin = new TestMachine();
    for (const step of this.appliedSteps) if (twin.state.lastApplied < index) applyStep(twin, step);
    return twin;
  }
}

describe('changes that are iterated some time after they were taken', () => {
  it('restore the original state once later entries are replayed, though they omit what those compacted', async () => {
    await fc.assert(
      fc.property(workloads(STEPS), (steps) => {
        const node = new LateSaver();
        for (const step of steps) node.step(step);
        node.save();
      }),
      { seed: SEED, numRuns: PROPERTY_RUNS },
    );
  });
});
