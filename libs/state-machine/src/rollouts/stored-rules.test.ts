import { expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { joining, starting } from '../test-support/fleet.js';
import { CHANGE, StagedFleet } from '../test-support/staged-fleet.js';

it('hashes the steps of a roll-out in the same way in every build, since nodes compare their hashes', () => {
  const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.timedLocks }).join(2);
  fleet.do(starting(CHANGE, [1]));
  fleet.pass(2);
  fleet.do(fleet.ending(false));
  expect(fleet.state.stateHash).toMatchInlineSnapshot(`"88b1ccf027c1598c"`);
});

it('gives each identity a canary from cluster version 7 on', () => {
  const fleet = Object.assign(new StagedFleet(), { behaviour: BEHAVIOURS.plans }).secure();
  fleet.as('a', ...joining(1));
  fleet.as('b', ...joining(2));
  fleet.bake([1]).pass();
  expect(fleet.canaries).toEqual([1, 2]);
});
