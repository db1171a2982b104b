import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { needsOfCommand } from '../command-table.js';
import type { Command } from '../commands.js';
import { key, revision } from '../ids.js';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../limits.js';
import { enter, grant, lease, leave, put, text } from '../test-support/commands.js';
import { APP, Fleet, starting } from '../test-support/fleet.js';
import { expire, lockEnter } from '../test-support/lock-commands.js';
import { TestMachine } from '../test-support/test-machine.js';
import type { ConfigChangeCommand } from './command-types.js';

type Values = Readonly<Record<string, string | null>>;

const change = (values: Values, more: Partial<ConfigChangeCommand> = {}): ConfigChangeCommand => ({
  ...starting(values),
  type: 'configChange',
  ...more,
});
/** @param revisions the expected ones, by name */
const expecting = (command: ConfigChangeCommand, revisions: Record<string, number>): ConfigChangeCommand => ({
  ...command,
  writes: command.writes.map((write) => {
    const expected = revisions[write.name];
    return { ...write, expectedModRevision: expected === undefined ? null : revision(expected) };
  }),
});
const valueOf = ({ state }: TestMachine, name: string): string | null => {
  const record = state.get(key(APP + name));
  return record && text(record.value);
};

/** The refusal code, or `ok`. A refused change must have written nothing. */
function tried(machine: TestMachine, command: Command): string {
  const { outcomes, revisions } = machine.run(command);
  if (outcomes[0]?.type !== 'refused') return 'ok';
  expect(revisions).toEqual([]);
  return outcomes[0].code;
}

describe('a change of settings', () => {
  it('is stored under one revision or not at all, and no pause shows a part of it', async () => {
    const names = ['a', 'b', 'c'];
    const name = fc.constantFrom(...names);
    const step = fc.record({
      values: fc.dictionary(name, fc.constantFrom('1', '2', null)),
      // How far each expected revision is off.
      errors: fc.dictionary(name, fc.constantFrom(0, 0, 0, 1)),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 5 }), (steps) => {
        const machine = new TestMachine({ workPerStep: 0 });
        const model = new Map<string, { value: string; modRevision: number }>();
        const expectModel = (): void =>
          expect(names.map((each) => valueOf(machine, each))).toEqual(
            names.map((each) => model.get(each)?.value ?? null),
          );
        const revisionOf = (each: string): number => model.get(each)?.modRevision ?? 0;
        machine.onPause = expectModel;
        for (const { values, errors } of steps) {
          const before = machine.state.revision;
          const expected = Object.fromEntries(
            Object.entries(errors).map(([each, by]) => [each, revisionOf(each) + by]),
          );
          const outcome = machine.do(expecting(change(values), expected));
          const stale = Object.keys(values).find((each) => errors[each] === 1);
          const effective = Object.entries(values).filter(([each, value]) => value !== null || model.has(each));
          expect(outcome).toMatchObject(
            stale === undefined
              ? { count: effective.length, revision: before + Math.sign(effective.length) }
              : { code: 'REVISION_MISMATCH', revisionDetail: revisionOf(stale) },
          );
          for (const [each, value] of stale === undefined ? effective : [])
            if (value === null) model.delete(each);
            else model.set(each, { value, modRevision: before + 1 });
          expectModel();
        }
      }),
      { numRuns: 30 },
    );
  });

  const longest = 'k'.repeat(MAX_KEY_BYTES - APP.length);
  const { writes } = change({ a: '1' });

  it.each<[string, string, Command]>([
    ['a prefix outside the settings', 'MALFORMED', change({ a: '1' }, { prefix: 'other/config/' })],
    ['the same key twice', 'DUPLICATE_KEY', change({}, { writes: [...writes, ...writes] })],
    ['the longest key', 'ok', change({ a: '1', [longest]: '1' })],
    ['a longer key', 'TOO_LARGE', change({ a: '1', [`${longest}k`]: '1' })],
    ['the largest value', 'ok', change({ a: '1', b: 'v'.repeat(MAX_VALUE_BYTES) })],
    ['a larger value', 'TOO_LARGE', change({ a: '1', b: 'v'.repeat(MAX_VALUE_BYTES + 1) })],
  ])('with %s is %s', (_name, code, command) => {
    expect(tried(new TestMachine(), command)).toBe(code);
  });

  it('may only delete while the quota is exceeded', () => {
    const machine = new TestMachine();
    machine.run(change({ a: '1' }), { type: 'clusterUpdate', version: 5, quotaBytes: 1 });
    expect(tried(machine, change({ a: null, b: '1' }))).toBe('QUOTA_EXCEEDED');
    expect(tried(machine, change({ a: null }))).toBe('ok');
  });

  it.each<[string, Command[], string]>([
    ['a write of its own key', [change({ a: '2' })], 'ok'],
    ['a key with a lease', [grant(1), put(`${APP}leased`, '1', { leaseId: lease(1) })], 'ok'],
    ['a write of one of the other keys', [change({ c: '2' })], 'BASIS_CHANGED'],
    ['a deletion of one of the other keys', [change({ c: null })], 'BASIS_CHANGED'],
  ])('that was computed from the namespace, after %s', (_name, commands, code) => {
    const machine = new TestMachine();
    machine.do(change({ b: '1', c: '1' }));
    const basis = { revision: machine.state.revision, count: 2 };
    machine.run(...commands);
    expect(tried(machine, change({ a: '1' }, { basis }))).toBe(code);
  });

  it('that was computed from all of the namespace can add a key', () => {
    const machine = new TestMachine();
    machine.do(change({ b: '1', c: '1' }));
    const computed = (count: number): Command => change({ a: '1' }, { basis: { revision: 2, count } });
    expect([1, 3, 2].map((count) => tried(machine, computed(count)))).toEqual(['BASIS_CHANGED', 'BASIS_CHANGED', 'ok']);
  });
});

describe('a change under a lock', () => {
  const under = (machine: TestMachine, fencingToken: number): string =>
    tried(machine, change({ a: '1' }, { lock: { name: 'l', fencingToken } }));

  it('needs the token of the present holder', () => {
    const machine = new TestMachine();
    expect(under(machine, 2)).toBe('LOCK_NOT_HELD');
    machine.run(grant(1), grant(2), enter('l', 1), enter('l', 2));
    expect([under(machine, 2), under(machine, 3)]).toEqual(['ok', 'LOCK_NOT_HELD']);
    machine.do(leave('l', 1));
    expect([under(machine, 2), under(machine, 3)]).toEqual(['LOCK_NOT_HELD', 'ok']);
  });

  it('takes the token of any reader, but not of one whose session has expired into a lock delay', () => {
    const machine = new TestMachine();
    const terms = { mode: 'shared', delayMs: 1_000 } as const;
    machine.run(grant(1), grant(2), lockEnter('l', 1, terms), lockEnter('l', 2, terms), expire(lease(1)));
    expect([under(machine, 2), under(machine, 3)]).toEqual(['LOCK_NOT_HELD', 'ok']);
  });
});

it.each<[string, Command, string[]]>([
  ['a plain change', change({ a: '1' }), ['write config/app/']],
  ['one expected revision', expecting(change({ a: '1', b: '1' }), { b: 1 }), ['write config/app/', 'read config/app/']],
  ['a computed change', change({}, { requestHash: 'h' }), ['write config/app/', 'read config/app/']],
  ['a lock', change({}, { lock: { name: 'l', fencingToken: 1 } }), ['write config/app/', 'read locks/l/']],
  ['a change of all namespaces', change({ 'a/x': '1' }, { prefix: 'config/' }), ['write config/']],
  [
    'an undo in two namespaces',
    change({ 'a/x': '1', 'a/y': '1', 'b/x': null }, { prefix: 'config/', requestHash: 'h' }),
    ['write config/a/', 'write config/b/', 'read config/a/', 'read config/b/'],
  ],
])('needs the permissions of %s', (_name, command, expected) => {
  const needs = needsOfCommand(command).map((need) => `${need.permission} ${'range' in need ? need.range.start : ''}`);
  expect(needs).toEqual(expected);
});

describe('cutting the history', () => {
  const purge = (name: string, prefix = APP): Command => ({ type: 'configPurge', prefix, name });
  const keep = (keptVersions: number): Command => ({ type: 'configRetention', prefix: APP, keptVersions });

  /** `a` and `b` were synced, edited twice and tried in a roll-out. Each of these keeps a past value. */
  function edited(): Fleet {
    const fleet = new Fleet();
    const stamp = { form: 'file', fingerprint: '', isExclusive: false } as const;
    const synced = change({ a: '1', b: '1' });
    fleet.do({
      ...synced,
      type: 'syncCommit',
      writes: synced.writes.map((write) => ({ ...write, stamp })),
      source: 'git',
      formerSource: 'git',
      namespaces: [{ prefix: APP, fileName: 'app.yaml', comment: '', serial: 0, marks: [] }],
      layers: [],
      checkedRevision: fleet.state.revision,
      rollout: null,
    });
    fleet.do(change({ a: '2', b: '2' }));
    fleet.do({ ...starting({ a: '3', b: '3' }), type: 'checkStart', isPlan: false, isStrict: false, ifRunning: true });
    return fleet;
  }

  it.each<[string, Command, object, string, string]>([
    ['a purge of one key', purge('a'), { count: 2 }, '3 | 123', 'b'],
    ['a purge of the namespace', purge(''), { count: 4 }, '3 | 3', ''],
    ['a retention', keep(2), { count: 2 }, '23 | 23', 'ab'],
    ['a retention of the present value', keep(1), { count: 4 }, '3 | 3', 'ab'],
    ['a retention of nothing', keep(0), { code: 'MALFORMED' }, '123 | 123', 'ab'],
    ['a purge outside the settings', purge('', 'other/config/'), { code: 'MALFORMED' }, '123 | 123', 'ab'],
  ])('by %s', (_name, command, outcome, versions, withCopies) => {
    const fleet = edited();
    expect(fleet.do(command)).toMatchObject(outcome);
    const { configHistory, syncRecords } = fleet.state;
    const versionsOf = (name: string) =>
      configHistory.versions(key(APP + name)).map(({ value }) => value && text(value));
    expect(['a', 'b'].map((name) => versionsOf(name).join('')).join(' | ')).toBe(versions);
    const withBase = ['a', 'b'].filter((name) => syncRecords.get(APP)?.claims.get(name)?.[0]?.base);
    expect([withBase.join(''), fleet.rollout?.tried.map(({ name }) => name).join('')]).toEqual([
      withCopies,
      withCopies,
    ]);
  });
});
