import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CURRENT_BEHAVIOUR } from '../migrations/behaviour-flags.js';
import type { Command, CommandOrigin } from '../commands.js';
import type { ConfigChangeCommand } from '../config/command-types.js';
import { key } from '../ids.js';
import { MAX_HOLDS_PER_LOCK } from '../locks/lock-history.js';
import { MAX_AUDIT_ENTRIES } from '../auth/audit-log.js';
import { prefixRange } from '../mvcc/key-range.js';
import type { StateMachine } from '../state-machine.js';
import { anyCommand, LEASES, LOCKS } from '../test-support/arbitrary-history.js';
import {
  bytes,
  del,
  delPrefix,
  enter,
  evict,
  grant,
  lease,
  leave,
  put,
  revoke,
  txn,
} from '../test-support/commands.js';
import { everythingReadable } from '../test-support/everything-readable.js';
import { expectSame, withPlainRecords } from '../test-support/expect-same.js';
import { expire, lockEnter, lockLeave } from '../test-support/lock-commands.js';
import { RowStore, rowsOf } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';

const NAMESPACE = 'config/app/';
const SETTINGS = ['s', 't', 'u'];
const CALLERS = ['c', 'd'];
const UPGRADE: Command = { type: 'clusterUpdate', version: CURRENT_BEHAVIOUR, quotaBytes: 0 };
const ADMIN: CommandOrigin = { type: 'none', credential: 't:admin' };
const ENABLE_AUTH: Command = {
  type: 'authIssue',
  reason: 'enable',
  credential: 't:admin',
  identity: 'admin',
  roles: ['admin'],
  ttlMs: 0,
  node: '',
  force: false,
};

const times = <Item>(count: number, itemOf: (index: number) => Item) =>
  Array.from({ length: count }, (_, index) => itemOf(index));

const change = (names: readonly string[], value: string | null): ConfigChangeCommand => ({
  type: 'configChange',
  prefix: NAMESPACE,
  writes: names.map((name) => ({ name, value: value === null ? null : bytes(value), expectedModRevision: null })),
  lock: null,
  basis: null,
  requestHash: '',
  author: 'me',
  comment: '',
});

function visibleState(machine: StateMachine) {
  const { configHistory, configSchemas, lockHistory, auth, dataBytes, keyCount, leaseCount } = machine;
  const { records } = machine.range({ range: prefixRange('locks/'), limit: 0, revision: null, keysOnly: true });
  return withPlainRecords({
    ...everythingReadable(machine),
    counts: [dataBytes, keyCount, leaseCount, LOCKS.map((name) => machine.queueLength('locks', name))],
    singleLeases: LEASES.map((number) => machine.lease(lease(number))),
    details: records.map((record) => machine.queueKeyDetails(record.key)),
    tickets: LOCKS.map((name) => LEASES.map((number) => machine.queueEntry('locks', name, lease(number), 'c'))),
    holds: LOCKS.map((name) => [lockHistory.holds(name), times(9, (token) => lockHistory.wasHeld(name, token))]),
    settings: SETTINGS.map((name) => configHistory.versions(key(NAMESPACE + name))),
    history: [configHistory.keys(NAMESPACE, 0), configHistory.retentionOf(NAMESPACE)],
    schemas: [configSchemas.revision, configSchemas.all()],
    owners: [auth.leaseCountOf('admin'), LEASES.map((number) => auth.leaseOwner(lease(number)))],
    audit: auth.audit.entries(),
  });
}

/** Applies each entry at once to one machine and in steps to another, which must hide it until its end. */
class Twins {
  readonly whole = new TestMachine();
  readonly stepped: TestMachine;
  readonly stores = [new RowStore(), new RowStore()] as const;

  constructor(workPerStep: number) {
    this.stepped = new TestMachine({ workPerStep });
  }

  prepare(origin: CommandOrigin, commands: readonly Command[]): void {
    for (const machine of [this.whole, this.stepped]) machine.apply(origin, commands);
  }

  /** Returns the number of pauses. */
  apply(origin: CommandOrigin, commands: readonly Command[], read: (machine: StateMachine) => unknown = visibleState) {
    const before = read(this.whole.state);
    const { state } = this.stepped;
    const earlier = [...state.leases()];
    const earlierKeys = earlier.map(({ keys }) => keys);
    let pauses = 0;
    this.stepped.onPause = () => {
      pauses += 1;
      state.tidy();
      state.reclaim();
      expectSame(read(state), before);
      expectSame(
        earlier.map(({ keys }) => keys),
        earlierKeys,
      );
    };
    expectSame(this.stepped.apply(origin, commands), this.whole.apply(origin, commands));
    this.stepped.onPause = null;
    expectSame(read(state), read(this.whole.state));
    return pauses;
  }
}

const leases = fc.constantFrom(...LEASES);
const locks = fc.constantFrom(...LOCKS);
const callers = fc.constantFrom(...CALLERS);
const settings = fc.subarray(SETTINGS);
const lockCommands = fc.oneof(
  fc
    .tuple(locks, leases, callers, fc.constantFrom(0, 100))
    .map(([name, number, caller, delayMs]) => lockEnter(name, number, { caller, mode: 'shared', delayMs })),
  fc.tuple(leases, callers).map(([number, caller]) => lockEnter(LOCKS.join(' '), number, { caller })),
  fc.tuple(locks, leases, callers).map(([name, number, caller]) => lockLeave(name, number, caller)),
  fc.tuple(locks, leases).map(([name, number]) => enter(name, number)),
  fc.tuple(locks, leases).map(([name, number]) => leave(name, number)),
);
const configCommands: fc.Arbitrary<Command> = fc.oneof(
  fc.tuple(settings, fc.constantFrom('1', '2', null)).map(([names, value]) => change(names, value)),
  fc.constantFrom<Command>(
    { type: 'configPurge', prefix: NAMESPACE, name: '' },
    { type: 'configRetention', prefix: NAMESPACE, keptVersions: 1 },
    { type: 'configRetention', prefix: NAMESPACE, keptVersions: 3 },
    { type: 'configSchema', step: 'announce', prefix: 'config/other/', schema: '{}', candidateRevision: 0 },
    delPrefix(NAMESPACE),
  ),
);
const commands = fc.oneof(
  { weight: 8, arbitrary: anyCommand },
  { weight: 8, arbitrary: lockCommands },
  { weight: 3, arbitrary: configCommands },
  { weight: 1, arbitrary: leases.map((number) => expire(lease(number))) },
);
const entries = fc.record({
  commands: fc.array(commands, { minLength: 1, maxLength: 5 }),
  origin: fc.constantFrom('none', 'session', 'key'),
  takesChanges: fc.boolean(),
});

describe('an entry that is applied in steps', () => {
  it('has the result and the rows of applying it at once, and is hidden from every reader until its last step', async () => {
    const property = fc.property(fc.array(entries, { maxLength: 12, size: 'max' }), fc.boolean(), (life, isSecured) => {
      const twins = new Twins(0);
      const signed = isSecured ? { credential: 't:admin' } : {};
      twins.prepare({ type: 'none' }, isSecured ? [UPGRADE, ENABLE_AUTH] : [UPGRADE]);
      twins.apply({ type: 'none', ...signed }, [...LEASES.map((number) => grant(number)), grant(9)]);
      let sequence = 0;
      for (const { commands, origin, takesChanges } of life) {
        const taken = takesChanges ? [twins.whole.state.takeChanges(), twins.stepped.state.takeChanges()] : [];
        const sequences = commands.map(() => (sequence += 1));
        const session = { type: 'session', leaseId: lease(9), acknowledgedThrough: 0, sequences } as const;
        const keyed = { type: 'idempotencyKey', idempotencyKey: `k${sequence}` } as const;
        const source = { none: { type: 'none' } as const, session, key: keyed }[origin];
        const batch = origin === 'key' ? commands.slice(0, 1) : commands;
        for (const [at, changes] of taken.entries()) twins.stores[at]?.save(changes);
        expect(twins.apply({ ...source, ...signed }, batch)).toBeGreaterThan(1);
      }
      expectSame(
        twins.stores[1].save(twins.stepped.state.takeChanges()).rows,
        twins.stores[0].save(twins.whole.state.takeChanges()).rows,
      );
    });
    await fc.assert(property, { numRuns: 60 });
  });

  it('does not show in a checkpoint that was taken before it and is written meanwhile', () => {
    const [machine, twin] = [new TestMachine({ workPerStep: 0 }), new TestMachine()];
    for (const each of [machine, twin])
      each.run(UPGRADE, grant(1), enter('x', 1), lockEnter('x', 1), change(SETTINGS, '1'), put('a', '1'));
    const changes = machine.state.takeChanges();
    const expected = rowsOf(twin.state);
    let pauses = 0;
    machine.onPause = () => {
      pauses += 1;
      if (pauses > 3) expectSame(new RowStore().save(changes).rows, expected);
      expect(() => machine.state.takeChanges()).toThrow('inside an entry');
    };
    machine.run(leave('x', 1), delPrefix(''), revoke(1));
    expect(pauses).toBeGreaterThan(10);
  });

  it('is discarded by a restore', () => {
    const [machine, source] = [new TestMachine({ workPerStep: 0 }), new TestMachine()];
    for (const each of [machine, source]) each.run(put('a', '1'), put('b', '2'));
    source.run(delPrefix(''));
    source.run(put('a', '3'));
    machine.onPause = () => {
      const restore = machine.state.beginRestore();
      restore.add(rowsOf(source.state));
      restore.finish({ index: 3, term: 1 });
    };
    expect(() => machine.run(delPrefix(''))).toThrow('no entry is being applied');
    machine.onPause = null;
    expectSame(machine.run(del('a')), source.run(del('a')));
    expectSame(visibleState(machine.state), visibleState(source.state));
  });

  it('hides that it pushes old holds and audit entries out', () => {
    const twins = new Twins(0);
    const hold = [enter('x', 1), evict('x')];
    twins.prepare({ type: 'none' }, [UPGRADE, grant(1), ENABLE_AUTH]);
    twins.prepare(ADMIN, times(MAX_AUDIT_ENTRIES, () => hold).flat());
    const read = ({ lockHistory, auth }: StateMachine) => [lockHistory.holds('x'), auth.audit.entries()];
    expect(read(twins.stepped.state).map(({ length }) => length)).toEqual([MAX_HOLDS_PER_LOCK, MAX_AUDIT_ENTRIES + 1]);
    expect(twins.apply(ADMIN, [...hold, ...hold], read)).toBeGreaterThan(4);
  });
});

describe('the work of one step', () => {
  const COUNT = 2_000;
  const WORK_PER_STEP = 100;
  const names = times(COUNT, (index) => `k${(index * 7_919) % COUNT}`);
  const keys = names.map((name) => put(`k/${name}`, '1'));
  const attached = names.map((name) => put(`k/${name}`, '1', { leaseId: lease(1) }));
  const shared = names.map((caller) => lockEnter('x', 2, { caller, mode: 'shared' }));
  const waiting = [enter('x', 1), ...shared];
  const twoVersions = [change(names, '1'), change(names, '2')];
  const comparison = { range: prefixRange('k/'), result: 'equal', target: 'version', operand: 1 } as const;
  /** Each case has setup commands, the entry, and its number of passes over the records. Every pass must pause. */
  const cases: Record<string, readonly [readonly Command[], readonly Command[], number]> = {
    'deleting a range': [keys, [delPrefix('k/', false)], 2],
    'deleting a range with its values': [keys, [delPrefix('k/', true)], 2],
    'deleting a range in a nested transaction': [keys, [txn([], [txn([], [delPrefix('k/', false)])])], 2],
    'many comparisons of a range': [keys, times(COUNT / WORK_PER_STEP, () => txn([comparison], [])), 1],
    'revoking a lease with many keys': [attached, [revoke(1)], 4],
    'the expiry of delayed locks': [names.map((name) => lockEnter(name, 1, { delayMs: 100 })), [expire(lease(1))], 4],
    'a release to many shared waiters': [waiting, [leave('x', 1)], 1],
    'a put that takes the lock from their holder': [waiting, [put(`locks/x/${lease(1)}`, '')], 1],
    'revoking the lease of many waiters': [waiting, [revoke(2)], 4],
    'evicting many holders': [shared, [evict('x')], 2],
    'breaking requests for two locks': [
      names.map((at) => lockEnter(`a/${at} b/${at}`, 1)),
      [delPrefix('locks/a/', false)],
      4,
    ],
    'a change of many settings': [[], [change(names, '1')], 2],
    'a shorter retention': [twoVersions, [{ type: 'configRetention', prefix: NAMESPACE, keptVersions: 1 }], 2],
    'a purge': [[...twoVersions, change(names, null)], [{ type: 'configPurge', prefix: NAMESPACE, name: '' }], 3],
  };
  const summary = (machine: StateMachine) => [
    machine.range({ range: prefixRange(''), limit: 30, revision: null, keysOnly: false }),
    machine.queueLength('locks', 'x'),
    machine.queueNames('locks', '').length,
    machine.configHistory.keys(NAMESPACE, 0).length,
    machine.stateHash,
  ];

  it.each(Object.entries(cases))('is bounded for %s', (_name, [before, entry, passes]) => {
    const twins = new Twins(WORK_PER_STEP);
    twins.prepare({ type: 'none' }, [UPGRADE, grant(1), grant(2), ...before]);
    expect(twins.apply({ type: 'none' }, entry, summary)).toBeGreaterThanOrEqual((passes * COUNT) / WORK_PER_STEP);
  });

  it('is enough for a full frame of puts or of lock pairs', () => {
    const machine = new TestMachine();
    machine.onPause = () => expect.unreachable();
    machine.run(UPGRADE, grant(1));
    machine.run(...keys.slice(0, 1_024));
    machine.run(...names.slice(0, 512).flatMap((name) => [enter(name, 1), leave(name, 1)]));
    expect(machine.state.revision).toBe(1 + 2 * 1_024);
  });
});
