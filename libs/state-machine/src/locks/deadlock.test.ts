import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { compact, enter, grant, lease, leave, put } from '../test-support/commands.js';
import { lockEnter, lockLeave } from '../test-support/lock-commands.js';
import { RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import { FIRST_MAX_LOCK_NAMES, MAX_CHAIN_TOKENS } from './command-types.js';

const READ = { mode: 'shared' } as const;
const times = <Item>(length: number, make: (index: number) => Item): Item[] =>
  Array.from({ length }, (_, index) => make(index));
const manyNames = (count: number): string => times(count, (index) => `n${index}`).join(' ');

/** Lease 1 holds `a` with token 2, and lease 2 holds `b` with token 3. Each further request gets the next token. */
function after(commands: readonly Command[]): TestMachine {
  const machine = new TestMachine();
  machine.run(...times(6, (index) => grant(index + 1)), enter('a', 1), enter('b', 2), ...commands);
  return machine;
}

const B_AWAITS_A = lockEnter('a', 2, { chain: [3] });

// Every build must give up at the same step, or a replay of the log queues a request that was refused. Never edit these numbers.
describe('the budget of the deadlock search', () => {
  const reader = (caller: string): Command => lockEnter('costly', 5, { ...READ, caller });

  /** Uses up most of the budget: each reader of `costly` waits for many requests. A reader that waits for none costs one step. */
  function addCostlyLock(machine: TestMachine, waitCount: number, idleCount: number): void {
    const chain = times(MAX_CHAIN_TOKENS, (index) => machine.state.revision + 1 + index);
    machine.run(
      ...chain.map((token) => reader(`busy${token}`)),
      enter('awaited', 6),
      ...times(waitCount, (index) => lockEnter('awaited', 5, { caller: `wait${index}`, chain })),
      ...times(idleCount, (index) => reader(`idle${index}`)),
    );
  }

  it.each<readonly [what: string, waitCount: number, idleCount: number, commands: readonly Command[]]>([
    ['of two locks', 129, 121, [B_AWAITS_A]],
    ['behind plain waiters', 129, 121, [enter('a', 3), enter('a', 4), B_AWAITS_A]],
    [
      'through a request for 64 locks',
      128,
      192,
      [lockEnter(`a ${manyNames(FIRST_MAX_LOCK_NAMES - 1)}`, 2, { chain: [3] })],
    ],
    ['through a request for 65 locks', 128, 54, [lockEnter(`a ${manyNames(FIRST_MAX_LOCK_NAMES)}`, 2, { chain: [3] })]],
    [
      'beside a queue that drains',
      129,
      101,
      [enter('c', 3), lockEnter('c d', 4), enter('c', 6), lockEnter('c', 2, { chain: [3] }), B_AWAITS_A],
    ],
    [
      'beside a queue that a request for two locks has left',
      129,
      114,
      [enter('c', 3), lockEnter('c d', 4), lockLeave('c', 4), lockEnter('c', 2, { chain: [3] }), B_AWAITS_A],
    ],
    [
      'beside a wait that is over',
      129,
      121,
      [enter('c', 3), lockEnter('c', 2, { chain: [3] }), leave('c', 3), B_AWAITS_A],
    ],
    [
      'beside waits that end one after the other',
      96,
      444,
      [enter('c', 3), enter('d', 4), lockEnter('d', 3, { chain: [4] }), lockEnter('c', 2, { chain: [3] }), B_AWAITS_A],
    ],
  ])('ends at a fixed step for a cycle %s', (_what, waitCount, idleCount, commands) => {
    const machine = after(commands);
    addCostlyLock(machine, waitCount, idleCount);
    const closing = lockEnter('costly b', 1, { chain: [2] });
    expect(machine.do(closing)).toMatchObject({ type: 'deadlock', cycle: ['b', 'a'] });
    machine.do(reader('last'));
    expect(machine.do(closing).type).toBe('queued');
  });
});

it.each(['c d', 'd c'])('reports the cycle through the older of the waits for %s, also after a restart', (order) => {
  const names = order.split(' ');
  const waits = names.map((name) => lockEnter(name, 2, { chain: [3] }));
  const machine = after([enter('c', 1), enter('d', 1), ...waits]);
  const closing = lockEnter('b', 1, { chain: [4, 5] });
  expect(machine.do(closing)).toMatchObject({ cycle: ['b', names[0]] });
  const { state } = machine;
  // A restart loads the keys in the order of their oldest remaining versions.
  machine.do(put(`locks/${names[0]}/${lease(2)}.c`, 'rewritten', { leaseId: lease(2) }));
  machine.do(compact(state.revision));
  new RowStore().save(state.takeChanges()).restoreInto(state, { index: state.lastApplied, term: 1 });
  expect(machine.do(closing)).toMatchObject({ cycle: ['b', names[0]] });
});

it.each<readonly [what: string, names: string, commands: readonly Command[]]>([
  ['was given up', 'b', [enter('c', 3), lockEnter('c', 2, { chain: [3] }), B_AWAITS_A, lockLeave('c', 2)]],
  ['will end', 'b c', [enter('c', 3), lockEnter('c d', 2, { chain: [3] }), B_AWAITS_A]],
  ['is a detour', 'b', [enter('c', 2), lockEnter('c', 2, { chain: [3] }), lockEnter('a', 2, { chain: [3, 4] })]],
])('reports a cycle without a second wait that %s', (_what, names, commands) => {
  expect(after(commands).do(lockEnter(names, 1, { chain: [2] }))).toMatchObject({ cycle: ['b', 'a'] });
});

it('finds no cycle through a wait that was given up in a queue with other waiters', () => {
  const machine = after([enter('a', 3), B_AWAITS_A, lockLeave('a', 2)]);
  expect(machine.do(lockEnter('b', 1, { chain: [2] })).type).toBe('queued');
});
