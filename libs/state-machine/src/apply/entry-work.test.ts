import { expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { enter, evict, grant, lease, leave, put, revoke } from '../test-support/commands.js';
import { lockEnter, lockLeave, timedEnter } from '../test-support/lock-commands.js';
import { TestMachine } from '../test-support/test-machine.js';

const leaseId = lease(1);
const READ = { mode: 'shared' } as const;
const NESTED = lockEnter('a', 2, { chain: [2] });
const times = (length: number, make: (index: number) => Command): Command[] =>
  Array.from({ length }, (_, index) => make(index));
const waiters = (count: number): Command[] => times(count + 1, (index) => lockEnter('a', 1, { caller: `c${index}` }));
const readers = (count: number): Command[] =>
  times(count, (index) => lockEnter('a', 1, { ...READ, caller: `c${index}` }));

/** The commands of `before` go through the session of lease 3. */
function pausesOf(workPerStep: number, before: readonly Command[], entry: readonly Command[]): number {
  const machine = new TestMachine({ workPerStep });
  machine.run(grant(1), grant(2), grant(3));
  machine.session(3, 0, new Map(before.map((command, index) => [index + 1, command])));
  let pauses = 0;
  machine.onPause = () => void (pauses += 1);
  machine.run(...entry);
  return pauses;
}

it.each<readonly [what: string, work: number, before: readonly Command[], entry: readonly Command[]]>([
  ['two grants', 2, [], [grant(4), grant(5)]],
  [
    'a checkpoint, a renewal and a new TTL',
    3,
    [],
    [
      { type: 'leaseCheckpoint', leaseId, remainingTtlMs: 5, lessorTerm: 1 },
      { type: 'leaseRenew', leaseId },
      { type: 'leaseRetime', leaseId, ttlMs: 500, unchangedSince: null },
    ],
  ],
  ['the end of a lease with keys', 4, times(3, (index) => put(`k${index}`, '', { leaseId })), [revoke(1)]],
  ['the end of a session with outcomes', 4, times(3, () => put('k', '')), [revoke(3)]],
  ['three releases', 3, [], [leave('a', 1), lockLeave('a', 1), evict('a')]],
  ['three releases at their limit', 3, [], times(3, () => ({ type: 'lockOverrun', name: 'a', leaseId, caller: 'c' }))],
  ['a plain request beside waiters', 2, waiters(5), [enter('a', 2)]],
  ['a request for two locks beside waiters', 3, waiters(5), [lockEnter('a b', 2)]],
  ['a nested request, which may visit every waiter', 6, waiters(5), [NESTED]],
  ['a nested request after a handover', 5, [...waiters(5), lockLeave('a', 1, 'c0')], [NESTED]],
  ['a nested request after a waiter has left', 5, [...waiters(5), lockLeave('a', 1, 'c5')], [NESTED]],
  ['a timed hold', 4, [], [timedEnter('a', 1, 11)]],
  ['the end of a timed hold', 6, [timedEnter('a b', 1, 11)], [{ type: 'timedEnd', leaseId: lease(11) }]],
  [
    'a release beside readers',
    3,
    [...readers(4), lockLeave('a', 1, 'c0'), lockEnter('b', 2), enter('c', 2), leave('c', 2)],
    [leave('b', 1)],
  ],
  ['a release beside a request for three locks', 3, [lockEnter('a b c', 1), enter('d', 2)], [leave('b', 1)]],
])('%s: applied at once only if a step allows %i records', (_what, work, before, entry) => {
  expect([work - 1, work].map((workPerStep) => pausesOf(workPerStep, before, entry) > 0)).toEqual([true, false]);
});

it('pauses after each command of a large entry', () => {
  const grants = times(10, (index) => grant(index + 4));
  expect(pausesOf(9, [], grants)).toBeGreaterThanOrEqual(grants.length);
});
