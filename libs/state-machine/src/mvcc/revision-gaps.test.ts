import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { raiseRevisions } from '../checkpoint/raise-revisions.js';
import { key, revision } from '../ids.js';
import { signOfLaterBuild } from '../rows/later-rows.js';
import { decodeMeta, metaRow } from '../rows/section-rows.js';
import { ROW_FORMAT } from '../rows/state-rows.js';
import type { StateMachine } from '../state-machine.js';
import { del, put } from '../test-support/commands.js';
import { restored, RowStore, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import { prefixRange } from './key-range.js';
import { MAX_REVISION_GAPS } from './revision-gaps.js';

const ALL = { range: prefixRange(''), limit: 0, keysOnly: true };
/** Large enough to be evicted. */
const VALUE = 'v'.repeat(100);

const names = fc.constantFrom('a', 'b', 'c');
const steps = fc.oneof(
  { weight: 3, arbitrary: fc.record({ type: fc.constant('put'), name: names }) },
  fc.record({ type: fc.constant('delete'), name: names }),
  fc.record({ type: fc.constant('jump'), size: fc.constantFrom(1, 2, 3, 2_000, 47_000_000_000_000) }),
  fc.record({ type: fc.constant('compact'), kept: fc.nat(8) }),
  fc.record({ type: fc.constantFrom('capture', 'save', 'restart') }),
);

const jump = (machine: TestMachine, size: number): unknown =>
  machine.do({ type: 'revisionJump', to: revision(machine.state.revision + size) });

/** All that can be read of the past, with each revision translated by `plain`. */
function pastOf(state: StateMachine, revisions: readonly number[], plain: (revision: number) => number | undefined) {
  return revisions.map((at) => {
    const range = state.range({ ...ALL, revision: revision(at) });
    const events = state.eventsFrom(revision(at + 1), Infinity);
    return {
      range:
        'code' in range ? range.code : [range.count, range.records.map((each) => [each.key, plain(each.modRevision)])],
      events:
        'code' in events
          ? events.code
          : events.map((each) => [
              plain(each.revision),
              each.events.map(({ type, previous }) => [type, previous?.key]),
            ]),
    };
  });
}

/** A machine that jumps, saves and restarts, and one that only writes. */
class Twins {
  readonly jumping = new TestMachine({ maxHotHistoryBytes: 0 });
  readonly plain = new TestMachine();
  /** The plain machine's revision for each one of the other. */
  readonly revisions = new Map([[1, 1]]);
  private readonly store = new RowStore();
  private captured: { readonly index: number; readonly changes: ReturnType<StateMachine['takeChanges']> } | null = null;

  take(step: typeof steps extends fc.Arbitrary<infer Step> ? Step : never): void {
    const { jumping, plain } = this;
    if (step.type === 'jump') jump(jumping, step.size);
    else if (step.type === 'put') for (const each of [jumping, plain]) each.do(put(step.name, VALUE));
    else if (step.type === 'delete') for (const each of [jumping, plain]) each.do(del(step.name));
    else if (step.type === 'compact') {
      for (const each of [jumping, plain])
        each.do({ type: 'compact', revision: revision(Math.max(0, each.state.revisionAgo(step.kept))) });
    } else this.checkpoint(step.type);
    this.revisions.set(jumping.state.revision, plain.state.revision);
  }

  private checkpoint(type: 'capture' | 'save' | 'restart'): void {
    const { state } = this.jumping;
    this.save();
    if (type === 'save') return;
    this.captured = { index: state.lastApplied, changes: state.takeChanges() };
    expect(this.captured.changes.passingCount()).toBeLessThan(this.revisions.size);
    if (type === 'capture' || state.lastApplied === 0) return;
    this.save();
    this.store.restoreInto(state, { index: state.lastApplied, term: 1 });
  }

  /** A capture that is read late omits what has been compacted since, and must still be a valid state. */
  private save(): void {
    if (this.captured === null) return;
    const { index, changes } = this.captured;
    restored(this.store.save(changes).rows, { index, term: Math.min(index, 1) });
    this.jumping.state.changesSaved(index);
    this.captured = null;
  }
}

describe('a jump of the revision', () => {
  it('changes nothing of the past but its numbers, through compactions, evictions and checkpoints', async () => {
    const property = fc.property(fc.array(steps, { maxLength: 40, size: 'max' }), (story) => {
      const twins = new Twins();
      const { jumping, plain, revisions } = twins;
      for (const step of story) twins.take(step);
      while (jumping.state.reclaim() || jumping.state.evictHistory());
      // Of the two revisions around a jump, a compaction to the later one ends the earlier.
      const comparable = [...revisions].filter(
        ([own, twin]) => own >= jumping.state.compactRevision || twin < plain.state.compactRevision,
      );
      expect(revisions.get(jumping.state.compactRevision) ?? 0).toBe(plain.state.compactRevision);
      const [own, twin] = [comparable.map(([at]) => at), comparable.map(([, at]) => at)];
      expect(pastOf(jumping.state, own, (at) => revisions.get(at))).toEqual(pastOf(plain.state, twin, (at) => at));
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });

  it('refuses a reader that has seen a skipped revision, which only another copy can have issued', () => {
    const machine = new TestMachine();
    machine.do(put('a', '1'));
    jump(machine, 98);
    machine.do(put('a', '2'));
    const position = { index: machine.state.lastApplied, term: 1 };
    for (const state of [machine.state, restored(rowsOf(machine.state), position)]) {
      for (const seen of [3, 99]) {
        const refused = { code: 'COMPACTED' };
        expect(state.eventsFrom(revision(seen + 1), 1)).toMatchObject(refused);
        expect(state.range({ ...ALL, revision: revision(seen) })).toMatchObject(refused);
        expect(state.getAt(key('a'), revision(seen))).toMatchObject(refused);
      }
      for (const seen of [2, 100]) expect(state.eventsFrom(revision(seen + 1), 1)).toMatchObject([{ revision: 101 }]);
    }
  });

  it('never lowers the revision', () => {
    const machine = new TestMachine();
    jump(machine, 10);
    expect(jump(machine, -5)).toMatchObject({ revision: 11 });
  });

  it('keeps as many writes as a compaction to the current revision less a count asks for', () => {
    const machine = new TestMachine();
    for (let count = 0; count < 9; count += 1) machine.do(put('a', '1'));
    jump(machine, 990);
    machine.do(put('a', '2'));
    expect(machine.do({ type: 'compact', revision: revision(1_001 - 4) })).toMatchObject({ compactRevision: 7 });
    expect(machine.do({ type: 'compact', revision: revision(42) })).toMatchObject({ code: 'COMPACTED' });
  });

  it('compacts the history before the oldest jump when there are too many', () => {
    const machine = new TestMachine();
    for (let count = 0; count < MAX_REVISION_GAPS; count += 1) jump(machine, 10);
    expect(machine.state.compactRevision).toBe(0);
    jump(machine, 10);
    expect(machine.state.compactRevision).toBe(11);
  });

  it('leaves no trace in the state of a restored backup', () => {
    const machine = new TestMachine();
    jump(machine, 10);
    const metaRows = rowsOf(machine.state).slice(0, 1);
    expect(metaRows.map(signOfLaterBuild)).toEqual([null]);
    const raised = metaRows.flatMap((row) => raiseRevisions(decodeMeta(row)) ?? []);
    expect(raised.map((meta) => metaRow(meta).value[0])).toEqual([ROW_FORMAT]);
  });
});
