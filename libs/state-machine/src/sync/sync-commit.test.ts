import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { SECRET_MARKER } from '../config/secret-marker.js';
import { key } from '../ids.js';
import { MAX_KEY_BYTES } from '../limits.js';
import { bytes } from '../test-support/commands.js';
import { APP, Fleet, starting } from '../test-support/fleet.js';
import { issue } from '../test-support/secured-machine.js';
import type { ClaimMark, SyncCommitCommand } from './command-types.js';

type Values = Readonly<Record<string, string | null>>;
type Options = Partial<SyncCommitCommand> & { readonly marks?: readonly ClaimMark[] };

const OTHER = 'config/other/';
const stamp = { form: 'file', fingerprint: 'print', isExclusive: false } as const;
const { plan } = starting({});
const FULL: Command = { type: 'clusterUpdate', version: 8, quotaBytes: 1 };
const mark = (action: ClaimMark['action'], name = 'x', base: string | null = null): ClaimMark => ({
  action,
  name,
  stamp,
  base: base === null ? null : bytes(base),
});
const edit = (values: Values, prefix = APP): Command => ({ ...starting(values), prefix, type: 'configChange' });

class Synced extends Fleet {
  /** A sync of the namespace `app` that was planned now. */
  planned(values: Values, { marks = [], source = 'git', ...more }: Options = {}): SyncCommitCommand {
    const change = starting(values);
    return {
      ...change,
      type: 'syncCommit',
      writes: change.writes.map((write) => ({ ...write, stamp })),
      source,
      formerSource: source,
      namespaces: [
        { prefix: APP, fileName: `${source}.yaml`, comment: 'synced', serial: this.head?.serial ?? 0, marks },
      ],
      layers: [],
      checkedRevision: this.state.revision,
      rollout: null,
      ...more,
    };
  }

  get head() {
    return this.state.syncRecords.get(APP)?.head;
  }

  /** The refusal code, or `ok`. */
  tried(command: Command): string {
    const outcome = this.do(command);
    return outcome.type === 'refused' ? outcome.code : 'ok';
  }

  sync(values: Values, options?: Options): string {
    return this.tried(this.planned(values, options));
  }

  claims(name = 'x'): string[] {
    const claims = this.state.syncRecords.get(APP)?.claims.get(name) ?? [];
    return claims.map(
      ({ source, fileName, revision, base }) =>
        `${source} ${fileName} ${revision}${base ? ` ${Buffer.from(base).toString()}` : ''}`,
    );
  }
}

describe('a commit whose plan is out of date', () => {
  const purge: Command = { type: 'configPurge', prefix: APP, name: '' };

  it.each<[string, Command[], string]>([
    ['a write to a key that it only adopts', [edit({ adopted: '1' })], 'BASIS_CHANGED'],
    ['a write above its key', [edit({ db: '1' })], 'BASIS_CHANGED'],
    ['a deletion of its key', [edit({ 'db/host': null })], 'BASIS_CHANGED'],
    ['a deletion that a purge has hidden', [edit({ 'db/host': null }), purge], 'BASIS_CHANGED'],
    ['a new secret', [edit({ password: `${SECRET_MARKER}x` })], 'BASIS_CHANGED'],
    ['a write and a deletion of other keys', [edit({ port: '1', old: null })], 'ok'],
  ])('after %s', (_name, meanwhile, expected) => {
    const machine = new Synced();
    machine.do(edit({ 'db/host': '0', old: '0' }));
    const command = machine.planned({ 'db/host': '1' }, { marks: [mark('adopt', 'adopted')] });
    for (const each of meanwhile) machine.do(each);
    expect([machine.tried(command), machine.head?.serial]).toEqual([expected, expected === 'ok' ? 1 : undefined]);
  });

  it('is not refused for a purge that it has seen', () => {
    const machine = new Synced();
    machine.run(edit({ x: '0' }), edit({ x: '1' }), purge);
    const command = machine.planned({ x: '2' });
    machine.do(edit({ y: '1' }, OTHER));
    expect(machine.tried(command)).toBe('ok');
  });

  it('is refused if any one of its namespaces was synced since', () => {
    const machine = new Synced();
    const command = machine.planned({ x: '1' });
    const namespaces = command.namespaces.flatMap((each) => [{ ...each, prefix: OTHER }, each]);
    machine.sync({});
    expect(machine.tried({ ...command, namespaces })).toBe('BASIS_CHANGED');
  });
});

it('stores nothing of a commit that is malformed, or whose write is refused', () => {
  const machine = new Synced();
  const command = machine.planned({ x: '1' });
  const [own] = command.namespaces as [SyncCommitCommand['namespaces'][number]];
  const other = { ...own, prefix: OTHER };
  const longest = 'x'.repeat(MAX_KEY_BYTES - APP.length);
  const malformed: Partial<SyncCommitCommand>[] = [
    { namespaces: [own, own] },
    { namespaces: [own, { ...own, prefix: 'locks/a/' }] },
    { namespaces: [{ ...own, marks: [mark('adopt'), mark('adopt', `${longest}x`)] }] },
    { rollout: plan, namespaces: [own, other] },
    { rollout: plan, namespaces: [other], writes: [] },
    { rollout: plan, namespaces: [], writes: [] },
    { rollout: plan, namespaces: [{ ...own, marks: [mark('adopt')] }] },
  ];
  expect(new Set(malformed.map((fields) => machine.tried({ ...command, ...fields })))).toEqual(new Set(['MALFORMED']));
  expect(machine.tried({ ...command, lock: { name: 'deploy', fencingToken: 1 } })).toBe('LOCK_NOT_HELD');
  expect([machine.state.revision, machine.head]).toEqual([1, undefined]);
  expect(machine.sync({}, { marks: [mark('adopt', longest)] })).toBe('ok');
});

describe('the claims of a commit', () => {
  it('are adopted, inherited and released without a write', () => {
    const machine = new Synced();
    machine.do(edit({ x: '1' }));
    const after = (source: string, marks: ClaimMark[], formerSource = source): unknown[] => {
      machine.sync({}, { source, formerSource, marks });
      return [...machine.claims(), machine.head?.revision];
    };
    expect(after('a', [mark('adopt'), mark('adopt', 'absent')])).toEqual(['a a.yaml 2', 2]);
    expect(after('b', [mark('adopt', 'x', 'base')])).toEqual(['a a.yaml 2', 'b b.yaml 0 base', 2]);
    expect(after('c', [mark('inherit')], 'b')).toEqual(['a a.yaml 2', 'c c.yaml 0 base', 2]);
    expect(after('d', [mark('inherit')], 'e')).toEqual(['a a.yaml 2', 'c c.yaml 0 base', 2]);
    expect(after('c', [mark('inherit')], 'a')).toEqual(['c c.yaml 0 base', 2]);
    expect([after('c', [mark('release')]), machine.claims('absent'), machine.state.revision]).toEqual([
      [2],
      ['a a.yaml 0'],
      2,
    ]);
  });

  it('follow its writes, and an exclusive write ends those of the others', () => {
    const machine = new Synced();
    machine.sync({ x: '1', y: '1' }, { source: '', author: 'ada' });
    machine.sync({ x: '2', y: null });
    expect([machine.claims(), machine.claims('y'), machine.head]).toMatchObject([
      [' .yaml 2 1', 'git git.yaml 3'],
      [' .yaml 2 1'],
      { serial: 2, revision: 3, author: 'ada', isPurged: false },
    ]);
    const step = { run: 'r', index: 0, next: '' };
    machine.do({ ...machine.planned({ absent: null }), type: 'syncStep', step });
    expect([machine.head?.revision, machine.head?.steps]).toEqual([3, undefined]);
    const command = machine.planned({ x: '3' });
    machine.do({
      ...command,
      type: 'syncStep',
      step,
      writes: command.writes.map((write) => ({ ...write, stamp: { ...stamp, isExclusive: true } })),
    });
    expect([machine.claims(), machine.head?.steps]).toEqual([['git git.yaml 4'], [{ ...step, revision: 4 }]]);
    machine.sync({ x: null });
    expect([machine.claims(), machine.head?.revision]).toEqual([[], 5]);
  });

  it("name the caller's identity, and its marks are audited", () => {
    const machine = new Synced();
    machine.do(issue('admin', { reason: 'enable' }));
    for (const marks of [[mark('adopt'), mark('release', 'y')], []])
      machine.apply({ type: 'none', credential: 't:admin' }, [machine.planned({}, { marks })]);
    expect(machine.state.syncRecords.get(APP)?.claims.get('x')).toMatchObject([{ author: 'admin' }]);
    expect(machine.state.auth.audit.entries().filter(({ target }) => target === 'app')).toMatchObject([
      { detail: 'adopt x, release y' },
    ]);
  });

  it('grow no further at the quota', () => {
    const machine = new Synced();
    machine.sync({ x: '1' });
    expect(machine.sync({}, { source: 'second', marks: [mark('adopt')] })).toBe('ok');
    machine.do(FULL);
    const tries: Options[] = [
      { source: 'third', marks: [mark('adopt', 'y'), mark('adopt')] },
      { source: 'third', marks: [mark('adopt', 'y'), mark('release')] },
      { source: 'git', formerSource: 'third', marks: [mark('adopt')] },
      { source: 'third', formerSource: 'git', marks: [mark('adopt')] },
    ];
    expect(tries.map((options) => machine.sync({}, options))).toEqual(['QUOTA_EXCEEDED', 'ok', 'ok', 'ok']);
  });
});

describe('a commit and roll-outs', () => {
  it('stores and claims nothing before the promotion of its own', () => {
    const machine = new Synced().join(1);
    const step = { run: 'r', index: 0, next: '' };
    machine.do({ ...machine.planned({ 'limits/x': '1' }, { rollout: plan }), type: 'syncStep', step });
    expect([machine.state.get(key(`${APP}limits/x`)), machine.claims('limits/x')]).toEqual([null, []]);
    expect(machine.rollout).toMatchObject({ comment: 'synced', isStrict: false, sync: { stamps: [stamp], step } });
    machine.pass();
    expect([machine.claims('limits/x'), new Synced().sync({ x: '1' }, { rollout: plan })]).toEqual([
      ['git git.yaml 2'],
      'ok',
    ]);
  });

  it.each<[Values, Options, string]>([
    [{ y: '1' }, {}, 'ok'],
    [{ 'limits/x': '1' }, {}, 'ROLLOUT_RUNNING'],
    [{ 'limits/x/below': '1' }, {}, 'ROLLOUT_RUNNING'],
    [{ limits: '1' }, { source: 'other' }, 'ROLLOUT_RUNNING'],
    [{}, { source: 'other', marks: [mark('adopt', 'y'), mark('adopt', 'limits/x/below')] }, 'ROLLOUT_RUNNING'],
    [{}, { source: 'other', marks: [mark('inherit', 'limits')] }, 'ROLLOUT_RUNNING'],
    [{}, { source: 'other', marks: [mark('adopt', 'y'), mark('release', 'limits/x')] }, 'ok'],
    [{}, { marks: [mark('adopt', 'limits/x')] }, 'ok'],
  ])("during a sync's roll-out: %j %j is %s", (values, options, expected) => {
    const [machine, byHand] = [new Synced().join(1), new Synced().join(1)];
    machine.sync({ 'limits/x': '1' }, { rollout: plan });
    byHand.do(starting({ 'limits/x': '1' }));
    expect([machine.sync(values, options), byHand.sync({}, options)]).toEqual([expected, 'ok']);
  });

  it("passes a person's roll-out from version 10 on, and leaves it running", () => {
    const outcomes = ([9, 10] as const).map((behaviour) => {
      const machine = Object.assign(new Synced(), { behaviour }).join(1);
      machine.do(starting({ 'limits/x': '1' }));
      return [machine.sync({ y: '1' }, { checkTimeoutMs: 7 }), machine.state.rollouts.running.get(APP)?.rollout.id];
    });
    expect(outcomes).toEqual([
      ['ROLLOUT_RUNNING', 1],
      ['ok', 1],
    ]);
  });

  it("may write a key of a person's roll-out", () => {
    const machine = new Synced().join(1);
    machine.do(starting({ 'limits/x': '1' }));
    expect(machine.sync({ 'limits/x': '2' })).toBe('ok');
  });

  it('lists a passed check only for a checked commit with writes', () => {
    const machine = new Synced().join(1);
    machine.sync({ x: '1' });
    machine.sync({}, { checkTimeoutMs: 7 });
    expect(machine.rollout).toBeUndefined();
    machine.sync({ 'limits/x': '1' }, { checkTimeoutMs: 7 });
    expect(machine.rollout).toMatchObject({
      phase: 'promoted',
      keys: ['limits/x'],
      revision: 3,
      plan: { timeoutMs: 7 },
    });
  });
});

it('puts the comment of each namespace into the state hash', () => {
  const hashes = ['one', 'other'].map((comment) => {
    const machine = new Synced();
    const command = machine.planned({ x: '1' });
    machine.do({ ...command, namespaces: command.namespaces.map((each) => ({ ...each, comment })) });
    return machine.state.stateHash;
  });
  expect(hashes[0]).not.toBe(hashes[1]);
});

it('shows none of a large commit at its pauses', () => {
  const machine = new Synced();
  const values = Object.fromEntries(Array.from({ length: 3_000 }, (_, at) => [`k${at}`, '1']));
  const shown = new Set<number>();
  machine.onPause = () => void shown.add(machine.state.revision);
  machine.sync(values, { marks: Object.keys(values).map((name) => mark('adopt', name)) });
  expect([...shown, machine.state.revision]).toEqual([1, 2]);
});
