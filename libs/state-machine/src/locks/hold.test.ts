import { expect, it } from 'vitest';
import { CorruptStateRows } from '../rows/corrupt-state-rows.js';
import { SECTIONS } from '../rows/state-rows.js';
import { enter, grant, leave, text } from '../test-support/commands.js';
import { RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import { decodeHold, valueOfHold } from './hold.js';
import { numbersValue } from './lock-rows.js';

it('keeps the long value of a holder that has lived through a restart', () => {
  const [machine, value] = [new TestMachine(), 'owner'.repeat(40)];
  machine.run(grant(1), enter('a', 1, { value }));
  new RowStore().save(machine.state.takeChanges()).restoreInto(machine.state, { index: 1, term: 1 });
  machine.run(leave('a', 1));
  expect(machine.state.lockHistory.holds('a').map((hold) => text(valueOfHold(hold)))).toEqual([value]);
});

it('writes the rows of holds in the order in which they ended', () => {
  const machine = new TestMachine();
  machine.run(grant(1), enter('a', 1), enter('b', 1), leave('b', 1), leave('a', 1));
  const rows = [...machine.state.takeChanges()].flat().filter(({ key }) => key[0] === SECTIONS.lockHolds);
  expect(rows.map(({ value }) => value && decodeHold(value).entryId.name)).toEqual(['b', 'a']);
});

it('refuses a row with an enormous key length as corrupt, without reading the key', () => {
  expect(() => decodeHold(numbersValue([2, 0, 0, 1, 2, 3, 0, 0, 2 ** 40]))).toThrow(CorruptStateRows);
});
