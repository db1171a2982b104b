import { describe, expect, it } from 'vitest';
import { enter, grant, lease, leave, put } from '../test-support/commands.js';
import { lockEnter, lockLeave } from '../test-support/lock-commands.js';
import { RowStore, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import type { Outcome } from '../outcomes.js';
import { SECTIONS } from '../rows/state-rows.js';
import { MAX_HOLDS, MAX_HOLDS_PER_LOCK } from './lock-history.js';

function withLeases(): TestMachine {
  const machine = new TestMachine();
  machine.run(grant(1), grant(2), grant(3));
  return machine;
}

function restart({ state }: TestMachine, store: RowStore = new RowStore()): void {
  store.save(state.takeChanges()).restoreInto(state, { index: state.lastApplied, term: 1 });
}

describe('lockEnter', () => {
  it('finds its queue entry when repeated, and never mistakes a read lock for a write lock', () => {
    const machine = withLeases();
    const read = lockEnter('a', 1, { mode: 'shared', caller: '0' });
    const first = machine.do(read);
    expect(machine.do(read)).toEqual(first);
    for (const write of [enter('a', 1), lockEnter('a', 1, { caller: '0' }), lockEnter('b a', 1, { caller: '0' })])
      expect(machine.do(write)).toMatchObject({ code: 'LOCK_TERMS_DIFFER' });
    expect(machine.do(leave('a', 1))).toMatchObject({ left: true });
  });

  it.each([
    lockEnter('a a', 1),
    lockEnter('a b', 1, { mode: 'shared' }),
    lockEnter('a', 1, { mode: 'semaphore', permits: 2, weight: 3 }),
    lockEnter('a', 1, { weight: 0 }),
    lockEnter('a', 1, { delayMs: 1 }),
    lockEnter('a', 1, { caller: 'x/1' }),
  ])('refuses inconsistent command %#', (command) => {
    expect(withLeases().do(command)).toMatchObject({ code: 'MALFORMED' });
  });

  it('ignores a key that only looks like a queue entry', () => {
    const machine = withLeases();
    machine.do(put(`locks/a/${lease(1)}.c`, '{"mode":"shared"}', { leaseId: lease(1) }));
    restart(machine);
    expect(machine.state.queue('locks', 'a')).toEqual([]);
    expect(machine.do(lockEnter('a', 1))).toMatchObject({ code: 'QUEUE_PLACE_LOST' });
  });

  it('names a cycle of three, and remembers the refusal across a restart', () => {
    const machine = withLeases();
    machine.run(
      enter('a', 1),
      enter('b', 2),
      enter('c', 3),
      lockEnter('b', 1, { chain: [2] }),
      lockEnter('c', 2, { chain: [3] }),
    );
    const closing = lockEnter('a', 3, { chain: [4] });
    const outcome = machine.withKey('k', closing);
    expect(outcome).toMatchObject({ type: 'deadlock', cycle: ['a', 'b', 'c'] });
    restart(machine);
    expect(machine.withKey('k', closing)).toEqual(outcome);
  });

  /** Each lock's holder waits for the next lock. Returns the outcome of the wait that closes the ring. */
  function closeRing(length: number): Outcome {
    const machine = withLeases();
    const ids = Array.from({ length }, (_, id) => id);
    for (const id of ids) machine.do(lockEnter(`l${id}`, 1, { caller: 'holder' }));
    const waitOf = (id: number) => lockEnter(`l${(id + 1) % length}`, 1, { chain: [2 + id] });
    for (const id of ids.slice(0, -1)) machine.do(waitOf(id));
    return machine.do(waitOf(length - 1));
  }

  it('names the first 15 locks and the last of a longer cycle', () => {
    const first = Array.from({ length: 15 }, (_, id) => `l${id}`);
    expect(closeRing(20)).toMatchObject({ type: 'deadlock', cycle: [...first, 'l19'] });
  });

  it('queues a request whose deadlock takes too many steps to find', () => {
    expect(closeRing(100).type).toBe('deadlock');
    expect(closeRing(10_000).type).toBe('queued');
  });

  it("ignores tokens of another lease's locks", () => {
    const machine = withLeases();
    machine.do(enter('a', 1));
    expect(machine.do(lockEnter('a', 2, { chain: [2] })).type).toBe('queued');
  });
});

describe('lock history', () => {
  it('is bounded per lock and in total, in memory and in rows', () => {
    const machine = withLeases();
    const store = new RowStore();
    const hold = (name: string): unknown => machine.run(enter(name, 1), leave(name, 1));
    hold('quiet');
    for (let count = 0; count < 2 * MAX_HOLDS_PER_LOCK; count += 1) hold('busy');
    restart(machine, store);
    expect(['quiet', 'busy'].map((name) => machine.state.lockHistory.holds(name).length)).toEqual([
      1,
      MAX_HOLDS_PER_LOCK,
    ]);
    for (let count = 0; count < MAX_HOLDS; count += 1) hold(`lock-${count}`);
    expect(machine.state.lockHistory.wasHeld('quiet', 2)).toBeNull();
    expect(
      store.save(machine.state.takeChanges()).rows.filter(({ key }) => key[0] === SECTIONS.lockHolds),
    ).toHaveLength(MAX_HOLDS);
  });

  it('tells a hold from an abandoned wait', () => {
    const machine = withLeases();
    machine.run(lockEnter('a', 1), lockEnter('a', 2), lockLeave('a', 2), lockLeave('a', 1));
    expect([2, 3].map((token) => machine.state.lockHistory.wasHeld('a', token))).toEqual([true, false]);
  });

  it('writes no rows before cluster version 5', () => {
    const machine = withLeases();
    machine.behaviour = 4;
    machine.run(enter('a', 1), enter('a', 2), leave('a', 1));
    expect(rowsOf(machine.state).filter(({ key }) => (key[0] ?? 0) >= SECTIONS.lockEntries)).toEqual([]);
  });
});
