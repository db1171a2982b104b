import { expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { SECTIONS, type StateRowChange } from '../rows/state-rows.js';
import { enter, grant, leave } from '../test-support/commands.js';
import { lockEnter } from '../test-support/lock-commands.js';
import { RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

/** Applies the commands, and returns the changes of entry rows since the last checkpoint. */
function changesAfter(machine: TestMachine, ...commands: Command[]): StateRowChange[] {
  machine.run(...commands);
  return [...machine.state.takeChanges()].flat().filter(({ key }) => key[0] === SECTIONS.lockEntries);
}

it('neither writes nor deletes a row for a plain lock that did not have to wait', () => {
  const machine = new TestMachine();
  expect(changesAfter(machine, grant(1), enter('a', 1))).toEqual([]);
  expect(changesAfter(machine, leave('a', 1))).toEqual([]);
});

it('writes the same row at the grant to a waiter, whether or not the node has restarted', () => {
  const [running, restarted] = [false, true].map((restarts) => {
    const machine = new TestMachine();
    machine.run(grant(1), grant(2), enter('a', 1), enter('b', 2), lockEnter('a', 2, { chain: [3] }));
    const store = new RowStore().save(machine.state.takeChanges());
    if (restarts) store.restoreInto(machine.state, { index: 1, term: 1 });
    return changesAfter(machine, leave('a', 1));
  });
  expect(running).toHaveLength(1);
  expect(restarted).toEqual(running);
});
