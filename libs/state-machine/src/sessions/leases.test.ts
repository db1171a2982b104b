import { expect, it } from 'vitest';
import { key } from '../ids.js';
import { MAX_ENDED_LEASES } from '../limits.js';
import { lease } from '../test-support/commands.js';
import { Leases } from './leases.js';

it('forgets the oldest ended leases beyond the limit, and deletes the rows that they have', () => {
  const leases = new Leases();
  leases.nextEndedNumber = 7;
  leases.rememberEnded(lease(1));
  leases.takeChanges();
  for (let number = 2; number <= MAX_ENDED_LEASES + 2; number += 1) leases.rememberEnded(lease(number));
  expect([1, 2, 3].map((number) => leases.isTaken(lease(number)))).toEqual([false, false, true]);
  expect([leases.endedCount, leases.takeChanges().forgotten]).toEqual([MAX_ENDED_LEASES, [7]]);
});

it('has keys only for a live lease', () => {
  const leases = new Leases();
  leases.grant(lease(1), 500);
  leases.attach(lease(1), key('k'));
  expect([[...(leases.visibleKeysOf(lease(1)) ?? [])], leases.keyCount(lease(1))]).toEqual([['k'], 1]);
  expect([leases.visibleKeysOf(lease(2)), leases.keyCount(lease(2))]).toEqual([null, 0]);
});
