import { logIndex, term } from '@latchkey/raft';
import { WORK_PER_STEP } from '@latchkey/scheduler';
import { encodeCommandBatch, StateMachine, type Command } from '@latchkey/state-machine';
import { describe, expect, it } from 'vitest';
import { keyOfText } from '../../wire/key-text.js';
import { AppliedState } from './applied-state.js';

const POSITION = { index: logIndex(1), term: term(1) };

function appliedState(turns: (() => void)[] = []): AppliedState {
  const machine = new StateMachine();
  // Every part seems to use up its turn.
  let nowMs = 0;
  return new AppliedState(machine, machine, { nowMs: () => (nowMs += 6), defer: (turn) => void turns.push(turn) });
}

function putOf(key: string): Command {
  return {
    type: 'put',
    key: keyOfText(key),
    value: new Uint8Array([1]),
    leaseId: null,
    expectedModRevision: null,
    wantPrevious: false,
    keepValue: false,
    keepLease: false,
  };
}

function run(state: AppliedState, commands: readonly Command[]): void {
  const command = encodeCommandBatch({ origin: { type: 'none' }, commands });
  const entry = { ...POSITION, index: logIndex(state.reader.lastApplied + 1), proposedAtMs: 0, command };
  for (let result = state.stepwise.begin(entry); result === null;) result = state.stepwise.resume();
}

describe('the applied state', () => {
  it('that is replaced tells so in the same turn, when the new one can be read and not before', () => {
    const source = appliedState();
    run(source, [putOf('a')]);
    const state = appliedState();
    const seen: boolean[] = [];
    state.onReplaced(() => seen.push(state.reader.get(keyOfText('a')) !== null));
    const restore = state.beginRestore();
    for (const page of source.takeChanges()) {
      restore.add(page.flatMap(({ key, value }) => (value === null ? [] : [{ key, value }])));
    }
    expect(seen).toEqual([]);
    restore.finish(POSITION);
    expect(seen).toEqual([true]);
    expect(state.reader.stateHash).toBe(source.reader.stateHash);
  });

  it('gives a large entry whole to some listeners, and to the others in parts and before any later entry', () => {
    const turns: (() => void)[] = [];
    const state = appliedState(turns);
    const keys = Array.from({ length: 5_000 }, (_, index) => `k${String(index).padStart(4, '0')}`);
    for (let from = 0; from < keys.length; from += 1_000) run(state, keys.slice(from, from + 1_000).map(putOf));
    const whole: number[] = [];
    const inParts: string[] = [];
    state.onApply(({ revisions }) => whole.push(...revisions.map(({ events }) => events.length)));
    state.onApplyInParts(({ revisions }) => {
      for (const event of revisions.flatMap(({ events }) => events))
        inParts.push(event.type === 'put' ? event.record.key : event.key);
    });
    run(state, [{ type: 'delete', range: { start: 'k', end: 'l' }, expectedModRevision: null, wantPrevious: false }]);
    run(state, [putOf('later')]);
    expect([whole, inParts]).toEqual([[keys.length, 1], []]);
    for (let turn = turns.shift(); turn !== undefined; turn = turns.shift()) {
      const before = inParts.length;
      turn();
      expect(inParts.length - before).toBeLessThanOrEqual(WORK_PER_STEP / 2);
    }
    run(state, [putOf('at once')]);
    expect(inParts).toEqual([...keys, 'later', 'at once']);
  });
});
