import { expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { APP, starting } from '../test-support/fleet.js';
import { TestMachine } from '../test-support/test-machine.js';

it('hashes a change and a purge in the same way in every build, since nodes compare their hashes', () => {
  const machine = Object.assign(new TestMachine(), { behaviour: BEHAVIOURS.timedLocks });
  for (const value of ['1', '2']) machine.do({ ...starting({ a: value }), type: 'configChange' });
  expect(machine.do({ type: 'configPurge', prefix: APP, name: '' })).toMatchObject({ count: 1 });
  expect(machine.state.stateHash).toMatchInlineSnapshot(`"3662ed164627da20"`);
});
