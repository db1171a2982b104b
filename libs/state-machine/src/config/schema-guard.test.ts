import { describe, expect, it } from 'vitest';
import type { Command, ValueCommand } from '../commands.js';
import { del, put, txn } from '../test-support/commands.js';
import { APP, Fleet, starting } from '../test-support/fleet.js';
import type { ConfigSchemaCommand, SchemaVerdict } from './command-types.js';
import { MAX_SCHEMAS } from './config-schemas.js';
import { settingValuesOf } from './schema-guard.js';

const LIMITS = `${APP}limits/`;
const START = starting({ 'limits/max': '1', 'limits/gone': null, other: '1' });
const CHECK = { ...START, type: 'checkStart', isPlan: false, isStrict: false, ifRunning: true } as const;
const SYNC = {
  ...START,
  source: '',
  formerSource: '',
  namespaces: [{ prefix: APP, fileName: '', comment: '', serial: 0, marks: [] }],
  layers: [],
  checkedRevision: 1,
  rollout: null,
};
const PLANS: ValueCommand[] = [
  { ...CHECK, isPlan: true },
  { ...START, type: 'syncPlan', stack: [] },
];
/** Each way of storing `limits/max`. */
const WRITES: ValueCommand[] = [
  put(`${LIMITS}max`, '1'),
  txn([], [put('plain', '1'), put(`${LIMITS}max`, '1')]),
  txn([], [], [txn([], [], [put(`${LIMITS}max`, '1')])]),
  { ...START, type: 'configChange' },
  START,
  CHECK,
  { ...SYNC, type: 'syncCommit' },
  { ...SYNC, type: 'syncStep', step: { run: 'r', index: 0, next: '' } },
];

class Guarded extends Fleet {
  step(step: ConfigSchemaCommand['step'], schema = '', more: Partial<ConfigSchemaCommand> = {}): number | string {
    const candidateRevision = this.state.configSchemas.get({ prefix: LIMITS, isCandidate: true })?.revision ?? 0;
    const outcome = this.do({ type: 'configSchema', step, prefix: LIMITS, schema, candidateRevision, ...more });
    return outcome.type === 'configChanged' ? outcome.count : String(Object(outcome).code);
  }

  activate(schema: string): this {
    this.step('announce', schema);
    this.step('activate', schema);
    return this;
  }

  /** A candidate has a question mark. */
  get schemas(): string {
    return this.state.configSchemas
      .covering(LIMITS)
      .map(({ schema, isCandidate }) => (isCandidate ? `${schema}?` : schema))
      .join(' ');
  }

  checked(verdict: SchemaVerdict, command: ValueCommand): Command {
    return { type: 'schemaChecked', schemaRevision: this.state.configSchemas.revision, verdict, command };
  }
}

describe.each([...WRITES, ...PLANS])('a $type under a schema', (command) => {
  it('has no effect without a verdict, with an outdated one, or if it is invalid', () => {
    const fleet = new Guarded().join(1);
    const outdated = fleet.checked('valid', command);
    fleet.activate('old');
    const { outcomes, revisions } = fleet.run(command, outdated, fleet.checked('invalid', command));
    expect(outcomes).toMatchObject([
      { code: 'SCHEMA_CHANGED' },
      { code: 'SCHEMA_CHANGED' },
      { code: 'SCHEMA_VIOLATION' },
    ]);
    expect([revisions, fleet.rollout]).toEqual([[], undefined]);
  });

  it.each(['valid', 'breaksCandidate'] as const)('that is %s keeps or withdraws the candidate', (verdict) => {
    const fleet = new Guarded().join(1).activate('old');
    fleet.step('announce', 'new');
    expect(fleet.do(fleet.checked(verdict, command)).type).not.toBe('refused');
    expect(fleet.schemas).toBe(verdict === 'valid' || PLANS.includes(command) ? 'old new?' : 'old');
  });
});

it('lets through what stores no value under a schema', () => {
  const fleet = new Guarded();
  fleet.do(put(`${LIMITS}max`, '1'));
  fleet.activate('old');
  const commands = [put(`${LIMITS}max`, '', { keepValue: true }), put(`${APP}other`, '1'), del(`${LIMITS}max`)];
  expect(fleet.run(...commands).outcomes.map(({ type }) => type)).toEqual(['put', 'put', 'deleted']);
  expect([put('plain/config/', '1'), del(`${LIMITS}max`)].flatMap(settingValuesOf)).toEqual([]);
  expect(settingValuesOf(START).map(({ key }) => key)).toEqual([`${LIMITS}max`, `${APP}other`]);
});

describe('the steps of a schema', () => {
  const STALE = { candidateRevision: 1 };

  it.each<[Parameters<Guarded['step']>, number | string, string]>([
    [['announce', 'new'], 0, 'old new?'],
    [['announce', 'old'], 0, 'old new?'],
    [['announce', 'third'], 1, 'old third?'],
    [['activate', 'new'], 1, 'new'],
    [['activate', 'old'], 0, 'old new?'],
    [['activate', 'third'], 'BASIS_CHANGED', 'old new?'],
    [['activate', 'new', STALE], 'BASIS_CHANGED', 'old new?'],
    [['withdraw'], 1, 'old'],
    [['withdraw', '', STALE], 0, 'old new?'],
    [['remove'], 1, ''],
  ])('%j beside an active schema and a candidate gives %s', (step, result, schemas) => {
    const fleet = new Guarded().activate('old');
    fleet.step('announce', 'new');
    expect([fleet.step(...step), fleet.schemas]).toEqual([result, schemas]);
  });

  it('activate nothing that was not announced', () => {
    const fleet = new Guarded();
    expect([fleet.step('activate', 'new'), fleet.schemas]).toEqual(['BASIS_CHANGED', '']);
  });

  it('announce nothing while the quota is exceeded', () => {
    const fleet = new Guarded().activate('old');
    fleet.do({ type: 'clusterUpdate', version: 5, quotaBytes: 1 });
    expect([fleet.step('announce', 'new'), fleet.step('remove')]).toEqual(['QUOTA_EXCEEDED', 1]);
  });

  it('only replace a schema once the cluster has the most', () => {
    const fleet = new Guarded().activate('old');
    for (let count = 1; count < MAX_SCHEMAS; count += 1) fleet.step('announce', '', { prefix: `${APP}${count}` });
    expect([fleet.step('announce', '', { prefix: APP }), fleet.step('announce', 'new')]).toEqual(['TOO_MANY', 1]);
  });

  it('are part of the state hash', () => {
    const [one, other] = ['one', 'other'].map((schema) => new Guarded().activate(schema).state.stateHash);
    expect(one).not.toEqual(other);
  });
});
