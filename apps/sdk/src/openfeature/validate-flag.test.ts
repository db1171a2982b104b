import { createTestCluster, type TestCluster } from '@latchkey/testing';
import { FlagdCore } from '@openfeature/flagd-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigClient } from '../config/config-client.js';
import { FlagStorage } from './flag-storage.js';
import { flagSchema, validateFlag, type FlagDefinition } from './index.js';
import { OPERATORS } from './operators.js';

const FLAG: FlagDefinition = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'off' };
const CONTEXT = { targetingKey: 'u1', email: 'a@example.com', version: '1.4.0', age: 30, tags: ['beta'] };

const targeted = (targeting: Record<string, unknown>): FlagDefinition => ({ ...FLAG, targeting });
const when = (condition: unknown): FlagDefinition => targeted({ if: [condition, 'on', null] });
const problemsOf = (flag: unknown): string =>
  validateFlag(flag)
    .map(({ path, message }) => `${path.join('/')} ${message}`)
    .join();

function evaluate(flag: FlagDefinition): unknown {
  const storage = new FlagStorage();
  storage.replace({ flag });
  return new FlagdCore(storage).resolveBooleanEvaluation('flag', false, CONTEXT);
}

let cluster: TestCluster;
let config: ConfigClient;

beforeAll(async () => {
  cluster = await createTestCluster({ nodes: 1 });
  config = (await cluster.connect()).config('flags');
  await config.setSchema('', flagSchema);
});

afterAll(() => cluster.close());

describe('a valid flag', () => {
  const [age, tags, isBeta] = [{ var: 'age' }, { var: 'tags' }, { '==': [{ var: '' }, 'beta'] }];
  const conditions = [
    {
      and: [
        { '!': false },
        { '!!': [age] },
        { or: [false, { '===': [age, 30] }] },
        { '!=': [1, 2] },
        { '!==': [1, 2] },
      ],
    },
    { and: [{ '<': [18, age, 65] }, { '<=': [age, 30] }, { '>': [age, 1] }, { '>=': [{ var: ['height', 2] }, 2] }] },
    { '==': [{ '%': [{ '/': [{ '*': [{ '+': [age, { '-': [2] }] }, 2] }, 4] }, 5] }, { max: [1, { min: [4, 9] }] }] },
    { in: [{ cat: [{ substr: ['bees', 0, 2] }, 'ta'] }, { merge: [tags, ['x']] }] },
    {
      and: [
        { some: [tags, isBeta] },
        { all: [tags, isBeta] },
        { none: [['alpha'], isBeta] },
        { filter: [tags, isBeta] },
      ],
    },
    { reduce: [{ map: [[1, 2], { var: '' }] }, { '+': [{ var: 'current' }, { var: 'accumulator' }] }, 0] },
    { and: [{ missing: ['name'] }, { missing_some: [2, ['name', 'age']] }] },
    { and: [{ starts_with: [{ var: 'email' }, 'a@'] }, { ends_with: [{ var: 'email' }, '@example.com'] }] },
    ...['1.2.3-rc.1+b7', 'v1.2', 1].map((version) => ({ sem_ver: [{ var: 'version' }, '>=', version] })),
  ];
  const flags = [
    ...conditions.map(when),
    targeted({ fractional: [['on'], ['off', 0]] }),
    targeted({ fractional: [{ var: 'email' }, [{ if: [true, 'on', 'off'] }, age]] }),
    targeted({ if: [false, 'off', false, 'off', 'on'] }),
    { state: 'ENABLED', variants: { true: true, false: false }, targeting: { '>': [age, 18] }, description: 'Adults' },
  ] satisfies FlagDefinition[];

  it.each(flags)('passes the validator and the schema, and is evaluated: $targeting', async (flag) => {
    expect(problemsOf(flag)).toBe('');
    await config.set('flag', flag);
    expect(evaluate(flag)).toMatchObject({ value: true, reason: 'TARGETING_MATCH' });
  });

  it('is shown above for every operator', () => {
    expect([...OPERATORS.keys()].filter((name) => !JSON.stringify(flags).includes(`{"${name}":`))).toEqual([]);
  });
});

describe('a broken flag', () => {
  it.each<[unknown, string]>([
    [true, ' must be a flag'],
    [{ ...FLAG, state: 'enabled' }, 'state must be ENABLED or DISABLED'],
    [{ ...FLAG, targetting: {} }, 'targetting is not one of'],
    [{ ...FLAG, variants: {} }, 'variants must be an object of one or more'],
    [{ ...FLAG, variants: { on: true, off: 'no' } }, 'of the same type'],
    [{ ...FLAG, variants: { on: {}, off: null } }, 'of the same type'],
    [{ ...FLAG, variants: { '': true, off: false } }, 'an empty name'],
    [{ ...FLAG, defaultVariant: false }, 'defaultVariant must be a string or null'],
    [{ ...FLAG, metadata: { owner: {} } }, 'metadata must be'],
    [{ ...FLAG, targeting: '{"if":[]}' }, 'targeting must be an object'],
    [when({ endswith: ['a', 'b'] }), 'targeting/if/0/endswith is not an operator'],
    [when({ '!': { constructor: [] } }), 'constructor is not an operator'],
    [when({ $ref: 'shared' }), '$ref is not an operator'],
    [when({ '==': [1, 1], '>': [1, 2] }), 'must have one operator'],
    [when({ '==': [1] }), 'takes 2 arguments, not 1'],
    [when({ in: 'text' }), 'takes 2 arguments, not 1'],
    [when({ ends_with: [{ var: 'email' }, 5] }), 'ends_with/1 must be a string'],
    [when({ sem_ver: [{ var: 'v' }, '=>', '1.0.0'] }), 'sem_ver/1 must be one of'],
    [when({ sem_ver: [{ var: 'v' }, '>', '1.x'] }), 'sem_ver/2 must be a version'],
    [targeted({ fractional: ['on', 50] }), 'fractional/1 must be [variant, weight]'],
    [targeted({ fractional: [['on', 0.5]] }), 'fractional/0/1 must be a whole number'],
    [targeted({ fractional: [['on', '50']] }), 'fractional/0/1 must be a whole number'],
    [targeted({ fractional: [['on', { nope: [] }]] }), 'nope is not an operator'],
    [targeted({ fractional: [{ var: 'email' }] }), 'needs weights'],
  ])('is refused by the validator and the schema: %j', async (flag, problem) => {
    expect(problemsOf(flag)).toContain(problem);
    await expect(config.set('flag', flag)).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
  });

  it.each<[FlagDefinition, string]>([
    [targeted({ if: [true, 'onn', 'off'] }), 'targeting/if/1 names the variant "onn"'],
    [targeted({ if: [false, 'on', { if: [true, true] }] }), 'targeting/if/2/if/1 names the variant "true"'],
    [targeted({ fractional: [['of', 1]] }), 'targeting/fractional/0/0 names the variant "of"'],
    [targeted({ '==': [1, 1] }), 'put it inside an "if"'],
    [when({ some: [{ var: 'tags' }, { starts_with: [{ var: '' }, 'b'] }] }), 'for each item of a list'],
  ])('that the evaluator would fail on is refused by the validator: %j', (flag, problem) => {
    expect(evaluate(flag)).toMatchObject({ reason: 'ERROR' });
    expect(problemsOf(flag)).toContain(problem);
  });

  it('is refused by the validator for a missing default variant, or weights of 0', () => {
    expect(problemsOf({ ...FLAG, defaultVariant: 'toString' })).toContain('defaultVariant names the variant');
    expect(problemsOf(targeted({ fractional: [['on', 0]] }))).toContain('needs weights');
  });
});
