import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Command } from '../commands.js';
import { key } from '../ids.js';
import { StateMachine } from '../state-machine.js';
import { RowStore } from '../test-support/row-store.js';
import { TestMachine } from '../test-support/test-machine.js';
import type { ConfigChangeCommand, ConfigSchemaCommand, SchemaVerdict } from './command-types.js';
import { SECRET_MARKER } from './secret-marker.js';

const prefix = 'config/app/';
const change = (name: string, value: number | null, more: Partial<ConfigChangeCommand> = {}): ConfigChangeCommand => ({
  type: 'configChange',
  prefix,
  writes: [{ name, value: value === null ? null : Uint8Array.of(value), expectedModRevision: null }],
  author: 'deploy',
  comment: 'why',
  lock: null,
  basis: null,
  requestHash: '',
  ...more,
});
const schema = (step: ConfigSchemaCommand['step'], candidateRevision = 0): Command => ({
  type: 'configSchema',
  step,
  prefix,
  schema: '{}',
  candidateRevision,
});
const checked = (schemaRevision: number, verdict: SchemaVerdict): Command => ({
  type: 'schemaChecked',
  schemaRevision,
  verdict,
  command: change('a', 1),
});
const valuesOf = (state: StateMachine, name: string) =>
  state.configHistory.versions(key(prefix + name)).map(({ value }) => value?.[0] ?? null);
const restore = (rows: RowStore, { state }: TestMachine) =>
  rows.save(state.takeChanges()).restoreInto(new StateMachine(), { index: state.lastApplied, term: 1 });

describe('the history of settings', () => {
  it('knows when a purged secret was written, also after a restart', () => {
    const machine = new TestMachine();
    const [name, value] = ['db/password', Uint8Array.from(SECRET_MARKER, (letter) => letter.charCodeAt(0))];
    machine.do(change(name, null, { writes: [{ name, value, expectedModRevision: null }] }));
    const expected = new Map([[prefix + name, machine.state.revision]]);
    machine.do(change(name, null));
    machine.do({ type: 'configPurge', prefix, name });
    for (const { configHistory } of [machine.state, restore(new RowStore(), machine)])
      expect(configHistory.secretRevisions(`${prefix}db`)).toEqual(expected);
  });

  it('follows a naive model through deletions, purges, compactions and checkpoints', async () => {
    const step = fc.tuple(
      fc.constantFrom('set', 'set', 'set', 'delete', 'purge', 'keep', 'compact', 'save'),
      fc.constantFrom('a', 'b'),
      fc.integer({ min: 1, max: 4 }),
    );
    await fc.assert(
      fc.property(fc.array(step, { minLength: 10, maxLength: 60 }), (steps) => {
        const machine = new TestMachine();
        const rows = new RowStore();
        const model = { a: [] as (number | null)[], b: [] as (number | null)[] };
        let keptVersions = 100;
        for (const [action, name, number] of steps) {
          const exists = typeof model[name].at(-1) === 'number';
          if (action === 'set' || action === 'delete') {
            const value = action === 'set' ? number : null;
            machine.do(change(name, value));
            if (exists || value !== null) model[name].push(value);
          } else if (action === 'purge') {
            machine.do({ type: 'configPurge', prefix, name });
            model[name] = exists ? model[name].slice(-1) : [];
          } else if (action === 'keep')
            machine.do({ type: 'configRetention', prefix, keptVersions: (keptVersions = number) });
          else if (action === 'compact') machine.do({ type: 'compact', revision: machine.state.revision });
          else rows.save(machine.state.takeChanges());
          for (const versions of Object.values(model)) versions.splice(0, versions.length - keptVersions);
        }
        const restored = restore(rows, machine);
        for (const state of [machine.state, restored]) {
          expect({ a: valuesOf(state, 'a'), b: valuesOf(state, 'b') }).toEqual(model);
          expect(state.configHistory.retentionOf(prefix).keptVersions).toBe(keptVersions);
        }
        expect(restored.configHistory.versions(key(`${prefix}a`))).toEqual(
          machine.state.configHistory.versions(key(`${prefix}a`)),
        );
        expect(restored.dataBytes).toBe(machine.state.dataBytes);
      }),
    );
  });

  it('counts against the quota until it is purged', () => {
    const machine = new TestMachine();
    machine.do({ type: 'clusterUpdate', version: 5, quotaBytes: 5_000 });
    for (let value = 0; value < 100; value += 1) machine.do(change('a', value));
    expect(machine.do(change('a', 1))).toMatchObject({ code: 'QUOTA_EXCEEDED' });
    machine.do({ type: 'configPurge', prefix, name: '' });
    expect(machine.do(change('a', 1))).toMatchObject({ count: 1 });
  });
});

describe('a schema', () => {
  it('refuses a write that was checked against other schemas, or not at all, and remembers only the final outcome', () => {
    const machine = new TestMachine();
    machine.run(schema('announce'), schema('activate', 1));
    const { revision } = machine.state.configSchemas;
    expect(machine.withKey('k', change('a', 1))).toMatchObject({ code: 'SCHEMA_CHANGED' });
    expect(machine.withKey('k', checked(revision - 1, 'valid'))).toMatchObject({ code: 'SCHEMA_CHANGED' });
    expect(machine.do(checked(revision, 'invalid'))).toMatchObject({ code: 'SCHEMA_VIOLATION' });
    expect(valuesOf(machine.state, 'a')).toEqual([]);
    const outcome = machine.withKey('k', checked(revision, 'valid'));
    expect(machine.withKey('k', checked(revision, 'invalid'))).toEqual(outcome);
    expect(valuesOf(machine.state, 'a')).toEqual([1]);
    const { configSchemas } = restore(new RowStore(), machine);
    expect([configSchemas.revision, configSchemas.all()]).toEqual([revision, machine.state.configSchemas.all()]);
  });

  it.each([
    ['valid', { type: 'configChanged' }],
    ['breaksCandidate', { code: 'BASIS_CHANGED' }],
  ] as const)('is activated or not after a concurrent write that is %s', (verdict, outcome) => {
    const machine = new TestMachine();
    machine.run(schema('announce'), checked(1, verdict), schema('announce'));
    expect(machine.do(schema('activate', 1))).toMatchObject(outcome);
  });
});

it.each([
  ['b', 2],
  ['b', null],
  ['c', 1],
])('refuses a computed change after a concurrent write of %s = %s', (name, value) => {
  const machine = new TestMachine();
  machine.run(change('a', 1), change('b', 1));
  const computed = change('a', 2, { basis: { revision: machine.state.revision, count: 1 } });
  expect(machine.do(computed)).toMatchObject({ count: 1 });
  machine.do(change(name, value));
  expect(machine.do(computed)).toMatchObject({ code: 'BASIS_CHANGED' });
});
