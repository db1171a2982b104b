import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { enter, grant, lease, leave, put } from '../test-support/commands.js';
import { expire, lockEnter, timedEnter } from '../test-support/lock-commands.js';
import { restored, RowStore, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import { valueOfHold, type Hold } from './hold.js';
import { LockHistory, MAX_HOLDS_PER_LOCK, MAX_OWNER_BYTES } from './lock-history.js';

/** The holds of `a`, after one entry for each command and a restart. */
function holdsAfter(commands: readonly Command[]): readonly Hold[] {
  const machine = new TestMachine();
  for (const command of [grant(1), grant(2), ...commands]) machine.do(command);
  return restored(rowsOf(machine.state), { index: machine.state.lastApplied, term: 1 }).lockHistory.holds('a');
}

it.each<readonly [what: string, commands: readonly Command[], holds: readonly Partial<Hold>[]]>([
  ['no end at a new value', [enter('a', 1), put(`locks/a/${lease(1)}`, 'new', { leaseId: lease(1) })], []],
  [
    'the end at the start of a lock delay',
    [lockEnter('a', 1, { delayMs: 500 }), expire(lease(1))],
    [{ reason: 'expired' }],
  ],
  [
    'the release of a plain lock at its limit',
    [enter('a', 1), { type: 'lockOverrun', name: 'a', leaseId: lease(1), caller: undefined }],
    [{ reason: 'maxHoldMs' }],
  ],
  [
    'the release of the default caller at its limit, by a command that names none',
    [lockEnter('a', 1, { caller: '0' }), { type: 'lockOverrun', name: 'a', leaseId: lease(1), caller: undefined }],
    [{ reason: 'maxHoldMs' }],
  ],
  [
    'the release of only one caller at its limit',
    [
      ...['c', 'd'].map((caller) => lockEnter('a', 1, { caller, mode: 'shared' })),
      { type: 'lockOverrun', name: 'a', leaseId: lease(1), caller: 'd' },
    ],
    [{ reason: 'maxHoldMs', entryId: { space: 'locks', name: 'a', leaseId: lease(1), caller: 'd' } }],
  ],
  [
    'one hold for a timed lock that had to wait, from its grant',
    [enter('a', 2), timedEnter('a', 1, 11), leave('a', 2), timedEnter('a', 1, 11), expire(lease(11))],
    [{ fromMs: 1_700_000_000_003 }, { fromMs: 1_700_000_000_005, fromRevision: 4, ttlMs: 5_000 }],
  ],
])('records %s', (_what, commands, holds) => expect(holdsAfter(commands)).toMatchObject(holds));

it.each([
  [1, 1],
  [16_384, 16_384],
  [16_385, 0],
])('keeps, of a value of %i bytes, %i', (length, kept) => {
  const holds = holdsAfter([{ ...enter('a', 1), value: new Uint8Array(length) }, leave('a', 1)]);
  expect(holds.map((hold) => valueOfHold(hold).length)).toEqual([kept]);
});

describe('a full history', () => {
  const holdOf = (name: string, fencingToken: number, content = new Uint8Array()): Hold => ({
    entryId: { space: 'locks', name, leaseId: lease(1) },
    mode: 'exclusive',
    weight: 1,
    fencingToken,
    fromRevision: fencingToken,
    fromMs: 0,
    untilRevision: fencingToken + 1,
    untilMs: 0,
    reason: 'released',
    content,
  });

  /** `quiet` was held with token 5, and `busy` with 10, 20 and so on. */
  function historyOf(busyCount: number): LockHistory {
    const history = new LockHistory();
    history.add(holdOf('quiet', 5));
    for (let count = 1; count <= busyCount; count += 1) history.add(holdOf('busy', 10 * count));
    return history;
  }

  it.each([
    ['busy', 10, null],
    ['busy', 20, true],
    ['busy', 21, null],
    ['busy', 22, false],
    ['quiet', 4, null],
    ['other', 7, false],
  ])('knows whether %s was held with token %i: %s', (name, token, wasHeld) => {
    expect(historyOf(MAX_HOLDS_PER_LOCK + 1).reader.wasHeld(name, token)).toBe(wasHeld);
  });

  it('shows the holds that an unfinished entry has dropped, and none that it has added', () => {
    const history = historyOf(2);
    history.freeze();
    for (let count = 0; count <= MAX_HOLDS_PER_LOCK; count += 1) history.add(holdOf('busy', 100 + count));
    expect(['busy', 'other'].map((name) => history.reader.holds(name))).toEqual([
      [holdOf('busy', 10), holdOf('busy', 20)],
      [],
    ]);
  });

  it('writes only the rows that have changed', () => {
    const history = historyOf(1);
    const store = new RowStore().save([[...history.takeChanges()]]);
    for (let count = 0; count <= MAX_HOLDS_PER_LOCK; count += 1) history.add(holdOf('busy', 100 + count));
    const changes = [...history.takeChanges()];
    expect([changes.length, store.save([changes]).rows.length]).toEqual([
      MAX_HOLDS_PER_LOCK + 1,
      MAX_HOLDS_PER_LOCK + 1,
    ]);
  });

  it('drops the oldest holds beyond the limit on their values', () => {
    const [history, half] = [new LockHistory(), new Uint8Array(MAX_OWNER_BYTES / 2)];
    const names = ['a', 'b', 'c', 'd'];
    for (const name of names) history.add(holdOf(name, 1, half));
    expect(names.map((name) => history.reader.holds(name).length)).toEqual([0, 0, 1, 1]);
  });
});
