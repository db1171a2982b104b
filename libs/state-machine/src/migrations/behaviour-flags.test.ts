import { describe, expect, it } from 'vitest';
import { encodeCommandBatch } from '../codec/command-batch-codec.js';
import { put } from '../test-support/commands.js';
import { TestMachine } from '../test-support/test-machine.js';
import { BEHAVIOURS, CURRENT_BEHAVIOUR } from './behaviour-flags.js';

function entryUnder(behaviour: number) {
  const command = encodeCommandBatch({ origin: { type: 'none' }, commands: [put('a', '')] });
  command[0] = behaviour;
  return { index: 1, term: 1, proposedAtMs: 1, command };
}

describe.each(['apply', 'beginApply'] as const)('%s', (method) => {
  it.each([1, 2, 3])('stops at an entry of behaviour %i, which no release wrote, and changes nothing', (behaviour) => {
    const { state } = new TestMachine({ workPerStep: 0 });
    const { stateHash } = state;
    expect(() => state[method](entryUnder(behaviour))).toThrow(
      `log entry 1 has behaviour ${behaviour}, which only builds before Latchkey 0.1.0 wrote`,
    );
    expect([state.lastApplied, state.stateHash]).toEqual([0, stateHash]);
  });

  it.each([0, 200])('takes an entry with the number %i for malformed', (number) => {
    expect(new TestMachine().state[method](entryUnder(number))?.outcomes).toMatchObject([{ code: 'MALFORMED' }]);
  });
});

it('matches the idempotency key of a retry under a newer behaviour', () => {
  const machine = new TestMachine();
  machine.behaviour = BEHAVIOURS.base;
  const answered = machine.withKey('first', put('a', '1'));
  machine.behaviour = CURRENT_BEHAVIOUR;
  expect(machine.withKey('first', put('a', '1'))).toBe(answered);
});
