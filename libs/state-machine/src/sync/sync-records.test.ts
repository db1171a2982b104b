import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BEHAVIOURS } from '../migrations/behaviour-flags.js';
import type { Command } from '../commands.js';
import { rowValue } from '../config/config-rows.js';
import { SECRET_MARKER } from '../config/secret-marker.js';
import { key } from '../ids.js';
import { decodeWhole } from '../rows/section-rows.js';
import type { StateMachine } from '../state-machine.js';
import { RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import { KEPT_SYNC_STEPS, PENDING_CLAIMS } from './claims.js';
import type { SyncCommitCommand } from './command-types.js';

type Values = Readonly<Record<string, string | null>>;

const [A, B] = ['config/a/', 'config/b/'];
const stamp = { form: 'file', fingerprint: 'print', isExclusive: false } as const;
const PURGE: Command = { type: 'configPurge', prefix: A, name: '' };
const KEEP_ONE: Command = { type: 'configRetention', prefix: A, keptVersions: 1 };

const edit = (values: Values, comment = '') => ({
  ...({
    type: 'configChange',
    prefix: 'config/',
    author: 'ada',
    comment,
    lock: null,
    basis: null,
    requestHash: '',
  } as const),
  writes: Object.entries(values).map(([name, text]) => ({
    name,
    value: text === null ? null : new TextEncoder().encode(text),
    expectedModRevision: null,
    stamp,
  })),
});

const sync = ({ state }: TestMachine, values: Values, source = 'git'): SyncCommitCommand => ({
  ...edit(values),
  type: 'syncCommit',
  source,
  formerSource: source,
  namespaces: [A, B].map((prefix) => ({
    prefix,
    fileName: 'f.yaml',
    comment: `for ${prefix}`,
    serial: state.syncRecords.get(prefix)?.head.serial ?? 0,
    marks: [],
  })),
  layers: ['config/layer/'],
  checkedRevision: state.revision,
  rollout: null,
});

const basesOf = ({ state }: TestMachine, name: string) =>
  state.syncRecords
    .get(A)
    ?.claims.get(name)
    ?.map(({ source, base }) => [source, base && new TextDecoder().decode(base)]);

describe('the commit of a sync', () => {
  it('writes all namespaces under one revision, each with its comment, and counts only further claims against the quota', () => {
    const [machine, plain, values] = [new TestMachine(), new TestMachine(), { 'a/x': '1', 'b/y': '2' }];
    expect(machine.run(sync(machine, values)).revisions.map(({ events }) => events.length)).toEqual([2]);
    expect(machine.state.configHistory.versions(key(`${B}y`))).toMatchObject([{ comment: `for ${B}` }]);
    plain.do(edit(values, `for ${A}`));
    expect(machine.state.dataBytes).toBe(plain.state.dataBytes);
    machine.do(sync(machine, values, 'another'));
    plain.do(edit(values, `for ${A}`));
    expect(machine.state.dataBytes).toBeGreaterThan(plain.state.dataBytes);
  });

  it.each([
    ['a/db/host', true],
    ['b/db', true],
    ['layer/db/host/name', true],
    ['a/db/port', false],
    ['elsewhere/db/host', false],
  ])('after a write to %s is refused as a whole: %s', (path, isRefused) => {
    const machine = new TestMachine();
    const command = sync(machine, { 'a/db/host': '1', 'b/y': '2' });
    machine.do(edit({ [path]: '3' }));
    expect(machine.do(command)).toMatchObject(isRefused ? { code: 'BASIS_CHANGED' } : { count: 2 });
    expect([machine.state.get(key(`${B}y`)) === null, machine.state.syncRecords.size === 0]).toEqual([
      isRefused,
      isRefused,
    ]);
  });

  it('is refused after another sync that had no revision, and outside its namespaces', () => {
    const machine = new TestMachine();
    const command = sync(machine, { 'a/x': '1' });
    machine.do(sync(machine, {}));
    expect([machine.do(command), machine.do(sync(machine, { 'c/x': '1' }))]).toMatchObject([
      { code: 'BASIS_CHANGED' },
      { code: 'MALFORMED' },
    ]);
  });
});

describe('the record of syncs', () => {
  it.each([
    ['a retention', KEEP_ONE, '1'],
    ['a purge of another key', { ...PURGE, name: 'y' }, '1'],
    ['a purge', PURGE, null],
    ['a new secret', edit({ 'a/password': `${SECRET_MARKER}x` }), null],
  ] as const)(
    'keeps the owner of an edited key after %s, and its base only if that is safe',
    (_name, command, base) => {
      const machine = new TestMachine();
      machine.run(sync(machine, { 'a/x': '1' }), edit({ 'a/x': '2' }), command, edit({ 'a/x': null }));
      expect(basesOf(machine, 'x')).toEqual([['git', base]]);
    },
  );

  it('is read from the comments at the raise to version 8, and never again', () => {
    const machine = new TestMachine();
    machine.behaviour = BEHAVIOURS.plans;
    machine.run(edit({ 'a/x': '1' }, '[sync a.yaml]'), edit({ 'a/x': '2' }));
    expect(machine.state.syncRecords.size).toBe(0);
    for (const quotaBytes of [0, 1e9]) {
      machine.do({ type: 'clusterUpdate', version: BEHAVIOURS.sources, quotaBytes });
      machine.do(edit({ 'a/x': '3', 'a/y': '3' }, '[sync a.yaml]'));
    }
    expect([basesOf(machine, 'x'), basesOf(machine, 'y')]).toEqual([[['', '1']], undefined]);
  });

  it('takes none of the quota at the raise to version 8', () => {
    const machine = new TestMachine();
    machine.behaviour = BEHAVIOURS.plans;
    machine.do({ type: 'clusterUpdate', version: BEHAVIOURS.plans, quotaBytes: 0 });
    machine.run(edit({ 'a/x': '1', 'a/y': '1' }, '[sync a.yaml]'), edit({ 'a/x': '2' }));
    machine.do({ type: 'clusterUpdate', version: BEHAVIOURS.sources, quotaBytes: machine.state.dataBytes + 1 });
    expect([basesOf(machine, 'x'), machine.do(edit({ 'a/z': '1' }))]).toMatchObject([[['', '1']], { count: 1 }]);
  });

  it('keeps the newest steps of syncs, also through a checkpoint', () => {
    const [machine, restarted] = [new TestMachine(), new TestMachine()];
    for (let index = 0; index <= KEPT_SYNC_STEPS; index += 1)
      machine.do({ ...sync(machine, { 'a/x': `${index}` }), type: 'syncStep', step: { run: 'r', index, next: B } });
    const { lastApplied, revision } = machine.state;
    new RowStore().save(machine.state.takeChanges()).restoreInto(restarted.state, { index: lastApplied, term: 1 });
    const [steps, unwritten] = [A, B].map((prefix) => restarted.state.syncRecords.get(prefix)?.head.steps);
    expect([steps?.length, unwritten]).toEqual([KEPT_SYNC_STEPS, undefined]);
    expect(steps?.at(-1)).toEqual({ run: 'r', index: KEPT_SYNC_STEPS, next: B, revision });
  });

  it.each([{}, { step: { run: 'r', index: 1, next: B } }])('stores the claims of a running roll-out: %j', (more) => {
    const pending = { source: 'git', fileName: 'a.yaml', stamps: [stamp], ...more };
    const row = rowValue((sink) => PENDING_CLAIMS.encode(sink, pending));
    expect(decodeWhole(row, PENDING_CLAIMS.decode)).toEqual(pending);
  });

  it('is part of the state hash', () => {
    const hashes = ['one', 'two'].map((source) => {
      const machine = new TestMachine();
      machine.do(sync(machine, { 'a/x': '1' }, source));
      return machine.state.stateHash;
    });
    expect(hashes[0]).not.toBe(hashes[1]);
  });

  it('is the same on a node that restores a checkpoint after every entry', async () => {
    const step = fc.tuple(
      fc.constantFrom('', 'git', 'edit', 'edit', 'purge'),
      fc.constantFrom('a/x', 'a/y', 'b/x'),
      fc.constantFrom('1', '2', null),
    );
    const property = fc.property(fc.array(step, { minLength: 10 }), (steps) => {
      const [steady, restarted, rows] = [new TestMachine(), new TestMachine(), new RowStore()];
      for (const [kind, path, value] of steps) {
        const command =
          kind === 'purge' ? PURGE : kind === 'edit' ? edit({ [path]: value }) : sync(steady, { [path]: value }, kind);
        for (const machine of [steady, restarted]) machine.do(command);
        rows
          .save(restarted.state.takeChanges())
          .restoreInto(restarted.state, { index: steady.state.lastApplied, term: 1 });
      }
      const facts = (state: StateMachine) => [state.syncRecords, state.dataBytes, state.stateHash];
      expect(facts(restarted.state)).toEqual(facts(steady.state));
    });
    await fc.assert(property, { seed: 8, numRuns: 50 });
  });
});
