import { expect, it, onTestFinished, vi } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { del, grant, lease } from '../test-support/commands.js';
import { lockEnter, timedEnter } from '../test-support/lock-commands.js';
import { TestMachine } from '../test-support/test-machine.js';
import { FIRST_MAX_LOCK_NAMES } from './command-types.js';
import { Queues } from './queues.js';

it.each([
  [BEHAVIOURS.sources, 'refused'],
  [BEHAVIOURS.timedLocks, 'acquired'],
] as const)('a request for 65 locks under cluster version %i is %s', (behaviour, type) => {
  const machine = Object.assign(new TestMachine(), { behaviour });
  const names = Array.from({ length: FIRST_MAX_LOCK_NAMES + 1 }, (_, index) => `n${index}`);
  expect(machine.run(grant(1), lockEnter(names.join(' '), 1)).outcomes[1]).toMatchObject({ type });
});

it('a timed hold of two locks that loses a key leaves nothing in memory', () => {
  // The state machine does not show its queues.
  const settle = vi.spyOn(Queues.prototype, 'settle');
  onTestFinished(() => settle.mockRestore());
  new TestMachine().run(grant(1), timedEnter('a b', 1, 11), del(`locks/a/${lease(1)}.c`));
  const queues = settle.mock.contexts.at(-1) as Queues;
  expect([queues.hasBrokenRequests, queues.hasTimedHolds]).toEqual([false, false]);
});
