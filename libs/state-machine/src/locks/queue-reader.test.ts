import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { MAX_LEASE_TTL_MS, MIN_LEASE_TTL_MS } from '../limits.js';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import { SINCE } from '../migrations/rules.js';
import type { StateMachine } from '../state-machine.js';
import { compact, del, enter, evict, grant, lease, leave, put, revoke } from '../test-support/commands.js';
import { expire, lockEnter, lockLeave, timedEnter } from '../test-support/lock-commands.js';
import { restored, RowStore, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const READ = { mode: 'shared' } as const;
const NAMES = ['a', 'b', 'c'];
const LEASES = [1, 2, 3, 4, 11].map((number) => lease(number));
const attach = (key: string, number: number, value = ''): Command => put(key, value, { leaseId: lease(number) });
const retime = (number: number, ttlMs: number): Command => ({
  type: 'leaseRetime',
  leaseId: lease(number),
  ttlMs,
  unchangedSince: null,
});

/** Such as `a: 1* 2`, where lease 1 holds and lease 2 waits. */
function orderOf(state: StateMachine): string {
  const entriesOf = (name: string): string[] =>
    state.queue('locks', name).map(({ leaseId, holding }) => `${Number(leaseId)}${holding ? '*' : ''}`);
  return state
    .queueNames('locks', '')
    .map((name) => `${name}: ${entriesOf(name).join(' ')}`)
    .join(', ');
}

const viewOf = (state: StateMachine): string =>
  JSON.stringify([
    orderOf(state),
    state.leaseCount,
    [...state.leases()].map((each) => JSON.stringify(each)).sort(),
    LEASES.map((id) => [state.lease(id), [...(state.leaseKeys(id) ?? ['none'])].sort(), state.timedHold(id)]),
    NAMES.map((name) => [
      state
        .queue('locks', name)
        .map(({ record }) => [record.modRevision, state.queueKeyDetails(record.key)?.grantedAtMs]),
      LEASES.map((id) => [undefined, 'c'].map((caller) => state.queueEntry('locks', name, id, caller)?.holding)),
      state.lockHistory
        .holds(name)
        .map(({ mode, fromRevision, untilMs, reason }) => [mode, fromRevision, untilMs, reason]),
    ]),
  ]);

describe.each<readonly [what: string, before: readonly Command[], entry: readonly Command[], order: string]>([
  ['new locks', [], [lockEnter('c a', 1), enter('b', 2), enter('a', 3)], 'a: 1* 3, b: 2*, c: 1*'],
  ['a lock that is taken and released', [], [lockEnter('a', 1), lockLeave('a', 1)], ''],
  ['a lock that is released and taken', [lockEnter('a', 1)], [lockLeave('a', 1), lockEnter('a', 1)], 'a: 1*'],
  ['two releases of one key', [lockEnter('a', 1)], [lockLeave('a', 1), lockEnter('a', 1), lockLeave('a', 1)], ''],
  ['a handover', [enter('a', 3), enter('a', 2), enter('a', 1)], [leave('a', 3), enter('a', 3)], 'a: 2* 1 3'],
  ['two handovers', [enter('a', 3), enter('a', 2), lockEnter('a', 1)], [leave('a', 3), leave('a', 2)], 'a: 1*'],
  ['the release by a former waiter', [enter('a', 1), enter('a', 2), leave('a', 1)], [leave('a', 2)], ''],
  ['a waiter that leaves', [enter('a', 1), enter('a', 2), enter('a', 3)], [leave('a', 2)], 'a: 1* 3'],
  ['a waiter that comes and goes', [enter('a', 1)], [enter('a', 2), enter('a', 3), leave('a', 2)], 'a: 1* 3'],
  [
    'a writer that leaves',
    [lockEnter('a', 1, READ), enter('a', 2), lockEnter('a', 3, READ)],
    [leave('a', 2)],
    'a: 1* 3*',
  ],
  [
    'a forced release of readers',
    [lockEnter('a', 1, READ), lockEnter('a', 2, READ), enter('a', 3)],
    [evict('a')],
    'a: 3*',
  ],
  [
    'a forced release without a holder',
    [enter('b', 1), lockEnter('a b', 2)],
    [evict('a'), enter('a', 3)],
    'a: 2 3, b: 1* 2',
  ],
  ['the release of the last of two locks', [enter('b', 1), lockEnter('b a', 2)], [leave('b', 1)], 'a: 2*, b: 2*'],
  ['the loss of one of two keys', [lockEnter('a b', 1), enter('b', 2)], [del(`locks/a/${lease(1)}.c`)], 'b: 2*'],
  ['a plain key behind a request of its lease', [lockEnter('a', 1), enter('a', 2)], [enter('a', 1)], 'a: 1* 2 1'],
  ['the release of a short key that waits', [enter('a', 2), attach('locks/a/1', 1)], [leave('a', 1)], 'a: 2*'],
  ['a longer name and caller', [], [lockEnter('x/y', 1, { caller: 'a-b' })], 'x/y: 1*'],
  ['a key that lacks the last zeros of its lease', [grant(2 ** 60)], [attach('locks/a/1', 2 ** 60)], ''],
  [
    'the shortest and longest holds',
    [],
    [timedEnter('a', 1, 11, MIN_LEASE_TTL_MS), timedEnter('b', 1, 12, MAX_LEASE_TTL_MS)],
    'a: 1*, b: 1*',
  ],
  ['an extension and a compaction', [timedEnter('a b c', 1, 11)], [retime(11, 200), compact(3)], 'a: 1*, b: 1*, c: 1*'],
  ['a detached key that was in no queue', [attach('locks/a/x', 1)], [put('locks/a/x', '')], ''],
  ['two new values', [attach('locks/a/1', 1)], [attach('locks/a/1', 1, 'x'), attach('locks/a/1', 1, 'y')], 'a: 1*'],
  [
    'an expiry with a lock delay',
    [lockEnter('a', 1, { delayMs: 500 }), enter('a', 2)],
    [expire(lease(1)), lockLeave('a', 1)],
    'a: 1* 2',
  ],
  ['a revocation with a lock delay', [lockEnter('a', 1, { delayMs: 500 }), enter('a', 2)], [revoke(1)], 'a: 2*'],
  ['a timed hold', [], [timedEnter('b c a', 1, 11)], 'a: 1*, b: 1*, c: 1*'],
  [
    'a timed hold that had to wait',
    [enter('a', 2), timedEnter('a', 1, 11)],
    [leave('a', 2), timedEnter('a', 1, 11)],
    'a: 1*',
  ],
  ['two extensions', [timedEnter('a b c', 1, 11)], [retime(11, 200), retime(11, 300)], 'a: 1*, b: 1*, c: 1*'],
  ['the end of a timed hold', [timedEnter('a b', 1, 11), enter('b', 2)], [evict('a')], 'b: 2*'],
  ['changes of leases', [attach('k', 1)], [grant(4), attach('k', 4), revoke(2), revoke(3)], ''],
  [
    'a checkpoint of a lease',
    [],
    [{ type: 'leaseCheckpoint', leaseId: lease(1), remainingTtlMs: 5, lessorTerm: 1 }],
    '',
  ],
])('the queues after %s', (_what, before, entry, order) => {
  function prepared(): TestMachine {
    const machine = new TestMachine({ workPerStep: 0 });
    machine.run(grant(1), grant(2), grant(3), ...before);
    return machine;
  }

  it(`are "${order}", once the whole entry is applied`, () => {
    const machine = prepared();
    const view = viewOf(machine.state);
    const seen = new Set<string>();
    machine.onPause = () => void seen.add(viewOf(machine.state));
    machine.run(...entry, put('last', ''));
    expect([...seen]).toEqual([view]);
    expect(orderOf(machine.state)).toBe(order);
    const atOnce = prepared();
    atOnce.run(...entry);
    expect(viewOf(machine.state)).toBe(viewOf(atOnce.state));
  });

  it('are hidden from a reader that first looks at the last pause', () => {
    const [counted, machine] = [prepared(), prepared()];
    let pausesLeft = 0;
    counted.onPause = () => void (pausesLeft += 1);
    const seen: string[] = [];
    machine.onPause = () => {
      pausesLeft -= 1;
      if (pausesLeft === 0) seen.push(viewOf(machine.state));
    };
    for (const each of [counted, machine]) each.run(...entry, put('last', ''));
    expect(seen).toEqual([viewOf(prepared().state)]);
  });

  it('are the same on a node that has restarted before', () => {
    const machine = prepared();
    new RowStore().save(machine.state.takeChanges()).restoreInto(machine.state, { index: 1, term: 1 });
    machine.run(...entry);
    expect(orderOf(machine.state)).toBe(order);
  });

  it('are in the next checkpoint, and not in one that is still being saved', () => {
    const [machine, store] = [prepared(), new RowStore()];
    const take = () => ({
      view: viewOf(machine.state),
      index: machine.state.lastApplied,
      changes: machine.state.takeChanges(),
    });
    const first = take();
    machine.run(...entry);
    for (const { view, index, changes } of [first, take()])
      expect(viewOf(restored(store.save(changes).rows, { index, term: 1 }))).toBe(view);
  });
});

function after(...commands: Command[]): StateMachine {
  const machine = new TestMachine();
  machine.run(grant(1), grant(2), ...commands);
  return machine.state;
}

it.each([
  [lease(1), '1'],
  ['1', lease(1)],
])('finds the older of the waiting keys %s and %s of one lease', (older, newer) => {
  const state = after(enter('a', 2), attach(`locks/a/${older}`, 1), attach(`locks/a/${newer}`, 1));
  expect(state.queueEntry('locks', 'a', lease(1))?.record.key).toBe(`locks/a/${older}`);
});

it('lists no more entries and names than the limit', () => {
  const state = after(lockEnter('a b c', 1), enter('a', 2));
  expect(state.queue('locks', 'a', 1)).toHaveLength(1);
  expect(state.queueNames('locks', '', { after: 'a', limit: 1 })).toEqual(['b']);
});

it.each(['locks', 'elections'] as const)('has a time of the grant to a waiter in %s', (space) => {
  const state = after({ ...enter('a', 1), space }, { ...enter('a', 2), space }, revoke(1));
  const details = [1, 2].map((number) => state.queueKeyDetails(`${space}/a/${lease(number)}`));
  expect(details).toMatchObject([null, { fencingToken: 3, grantedAtMs: expect.any(Number) }]);
});

it.each([
  ['elections', SINCE.electionTimes, true],
  ['elections', BEHAVIOURS.timedLocks, false],
  ['locks', SINCE.electionTimes, false],
] as const)('stores the time of an immediate grant in %s under behaviour %i: %s', (space, behaviour, isStored) => {
  const machine = new TestMachine();
  machine.behaviour = behaviour;
  machine.run(grant(1), { ...enter('a', 1), space });
  const copy = restored(rowsOf(machine.state), { index: machine.state.lastApplied, term: 1 });
  expect(copy.queueKeyDetails(`${space}/a/${lease(1)}`)?.grantedAtMs).toEqual(isStored ? expect.any(Number) : null);
});

it('has a time of the grant to a waiter for a lock under an earlier cluster version too', () => {
  const machine = Object.assign(new TestMachine(), { behaviour: SINCE.grantTimes });
  machine.run(grant(1), grant(2), enter('a', 1), enter('a', 2), revoke(1));
  expect(machine.state.queueKeyDetails(`locks/a/${lease(2)}`)).toMatchObject({ grantedAtMs: expect.any(Number) });
});

it('does not take a lock delay for a timed hold', () => {
  const state = after(lockEnter('a', 1, { delayMs: 500 }), expire(lease(1)));
  expect(state.queueKeyDetails(`locks/a/${lease(1)}.c`)).toMatchObject({
    holdId: null,
    grantedAtMs: expect.any(Number),
  });
});

it('keeps a key that is detached from a request for two locks, and frees both', () => {
  const detach = put(`locks/a/${lease(1)}.c`, 'detached');
  const state = after(lockEnter('a b', 1), detach);
  expect([orderOf(state), state.get(detach.key)?.version]).toEqual(['', 2]);
});
