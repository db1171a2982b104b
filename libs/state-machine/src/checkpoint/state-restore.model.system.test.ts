import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import type { StateRow } from '../rows/state-rows.js';
import { applyStep, workloads } from '../test-support/arbitrary-workload.js';
import { everythingReadable } from '../test-support/everything-readable.js';
import { expectSame } from '../test-support/expect-same.js';
import { RowStore, rowsOf, withoutPositions } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const SEED = 7_301;
const PROPERTY_RUNS = 80;
/** Fewer runs, because each one applies three workloads. */
const DIVERGED_STATE_RUNS = 40;
const STEPS_BEFORE = 50;
const STEPS_AFTER = 25;
const META_ROWS = 1;

const positionOf = (machine: TestMachine) => ({ index: machine.state.lastApplied, term: machine.term });

/** Enough entries for the sweep to free all compacted versions in these tests. */
const ENTRIES_TO_SWEEP = 50;

/** The store's rows after the sweep has freed all compacted versions. */
function sweptRows(machine: TestMachine, store: RowStore): StateRow[] {
  for (let entry = 0; entry < ENTRIES_TO_SWEEP; entry += 1) machine.run();
  return store.save(machine.state.takeChanges()).rows;
}

describe('a state restored from its checkpoints, FAILURE-MODES 25, 38, 45', () => {
  it('reads like the original, and gives the same results for all later entries', async () => {
    await fc.assert(
      fc.property(workloads(STEPS_BEFORE), workloads(STEPS_AFTER), (before, after) => {
        const machine = new TestMachine();
        const store = new RowStore();
        for (const step of before) {
          if (step.type === 'take') store.save(machine.state.takeChanges());
          else applyStep(machine, step);
        }
        store.save(machine.state.takeChanges());
        const second = new TestMachine();
        applyStep(second, { type: 'bulk', keys: 2 });
        store.restoreInto(second.state, positionOf(machine));
        expectSame(everythingReadable(second.state), everythingReadable(machine.state));
        for (const step of after) {
          if (step.type === 'take') store.save(second.state.takeChanges());
          else expectSame(applyStep(second, step), applyStep(machine, step));
        }
        expectSame(everythingReadable(second.state), everythingReadable(machine.state));
        store.save(second.state.takeChanges());
        const third = new TestMachine();
        store.restoreInto(third.state, positionOf(machine));
        expectSame(everythingReadable(third.state), everythingReadable(machine.state));
      }),
      { numRuns: PROPERTY_RUNS },
    );
  });

  it('has the same rows as a machine that takes a single checkpoint at the end', async () => {
    await fc.assert(
      fc.property(workloads(STEPS_BEFORE), (steps) => {
        const machine = new TestMachine();
        const withoutCheckpoints = new TestMachine();
        const store = new RowStore();
        for (const step of steps) {
          applyStep(withoutCheckpoints, step);
          if (step.type === 'take') store.save(machine.state.takeChanges());
          else applyStep(machine, step);
        }
        store.save(machine.state.takeChanges());
        const { compactRevision } = machine.state;
        expectSame(
          withoutPositions(rowsOf(withoutCheckpoints.state), compactRevision),
          withoutPositions(store.rows, compactRevision),
        );
      }),
      { numRuns: PROPERTY_RUNS },
    );
  });

  it('is the same when restored over a diverged state, of which nothing remains', async () => {
    await fc.assert(
      fc.property(
        workloads(STEPS_BEFORE),
        workloads(STEPS_AFTER),
        workloads(STEPS_AFTER),
        (common, after, diverging) => {
          const [machine, other] = [new TestMachine(), new TestMachine()];
          for (const step of common) expectSame(applyStep(other, step), applyStep(machine, step));
          for (const step of after) applyStep(machine, step);
          for (const step of diverging) applyStep(other, step);
          const rows = rowsOf(machine.state);
          new RowStore().save([rows]).restoreInto(other.state, positionOf(machine));
          expectSame(everythingReadable(other.state), everythingReadable(machine.state));
          for (const step of diverging) expectSame(applyStep(other, step), applyStep(machine, step));
          expectSame(everythingReadable(other.state), everythingReadable(machine.state));
        },
      ),
      { seed: SEED, numRuns: DIVERGED_STATE_RUNS },
    );
  });

  it('does not report restored rows as changes, and ends with the same rows as the original', async () => {
    await fc.assert(
      fc.property(workloads(STEPS_BEFORE), workloads(STEPS_AFTER), (before, after) => {
        const machine = new TestMachine();
        const store = new RowStore();
        for (const step of before) if (step.type !== 'take') applyStep(machine, step);
        store.save(machine.state.takeChanges());
        const second = new TestMachine();
        const secondStore = new RowStore().save([store.rows]);
        store.restoreInto(second.state, positionOf(machine));
        expectSame([...second.state.takeChanges()].flat().length, META_ROWS);
        for (const step of after) {
          if (step.type === 'take') secondStore.save(second.state.takeChanges());
          else expectSame(applyStep(second, step), applyStep(machine, step));
        }
        const { compactRevision } = machine.state;
        const expected = withoutPositions(sweptRows(machine, store), compactRevision);
        expectSame(withoutPositions(sweptRows(second, secondStore), compactRevision), expected);
      }),
      { numRuns: PROPERTY_RUNS },
    );
  });

  it('is what was there when the changes were taken, whatever happens before they are read', async () => {
    await fc.assert(
      fc.property(workloads(STEPS_BEFORE), workloads(STEPS_AFTER), (before, after) => {
        const machine = new TestMachine();
        const store = new RowStore();
        for (const step of before) {
          if (step.type === 'take') store.save(machine.state.takeChanges());
          else applyStep(machine, step);
        }
        const then = everythingReadable(machine.state);
        const position = positionOf(machine);
        const changes = machine.state.takeChanges();
        const atOnce = [...changes];
        for (const step of after) {
          applyStep(machine, step);
          if (step.type === 'take') machine.state.takeChanges();
        }
        expectSame([...changes], atOnce);
        const second = new TestMachine();
        store.save(changes).restoreInto(second.state, position);
        expectSame(everythingReadable(second.state), then);
      }),
      { numRuns: PROPERTY_RUNS },
    );
  });
});
