import { describe, expect, it } from 'vitest';
import { compileSchema, WorkBudget } from './index.js';

const check = (schema: unknown, value: unknown) => compileSchema(schema)(value, new WorkBudget());
const times = <Item>(length: number, item: (index: number) => Item) =>
  Array.from({ length }, (_, index) => item(index));

describe('a schema', () => {
  it('names the path and the rule that a value breaks', () => {
    const schema = { properties: { ports: { items: { $ref: '#/$defs/port' } } }, $defs: { port: { maximum: 65535 } } };
    expect(check(schema, { ports: [80] })).toBeNull();
    expect(check(schema, { ports: [80, 70000] })).toEqual({
      path: '/ports/1',
      rule: 'maximum',
      message: 'must be <= 65535',
    });
    expect(check({ additionalProperties: false }, { typo: 1 })?.message).toContain('"typo"');
  });

  it('takes decimal multiples', () => {
    expect(check({ multipleOf: 0.01 }, 0.07)).toBeNull();
    expect(check({ multipleOf: 0.01 }, 0.075)?.message).toBe('must be a multiple of 0.01');
  });

  it('follows draft-07 when it says so', () => {
    const schema = { $schema: 'http://json-schema.org/draft-07/schema#', items: [{ type: 'string' }] };
    expect(check(schema, ['a', 1])).toBeNull();
    expect(check(schema, [1])?.rule).toBe('type');
  });

  it('is not switched off by $async, and tells its patterns apart', () => {
    expect(check({ $async: true, type: 'string' }, 1)?.rule).toBe('type');
    expect(check({ allOf: [{ pattern: 'a' }, { pattern: 'b' }] }, 'a')?.rule).toBe('pattern');
  });

  it.each(['dependentRequired', 'dependencies'])('checks a long list of %s', (keyword) => {
    const names = times(8_000, (n) => `n${n}`);
    const schema = { properties: { x: { [keyword]: { a: names, b: ['c'] } } } };
    expect(check(schema, { x: Object.fromEntries([...names, 'a'].map((name) => [name, 1])) })).toBeNull();
    expect(check(schema, { x: { a: 1 } })?.message.length).toBeLessThan(1_100);
    expect(check(schema, { x: { b: 1 } })).toEqual({
      path: '/x',
      rule: keyword,
      message: 'must have property c when property b is present',
    });
  });

  it.each([
    { nullable: true },
    { nullable: false, type: ['null', 'number'] },
    { nullable: 'yes' },
    { id: 'port' },
    { discriminator: { propertyName: 'kind' } },
    { 'x-origin': { $ref: 'https://schemas.example/a.json', $id: 'a', nullable: true } },
    { example: times(600, () => ({ id: true })) },
    { errorMessage: { type: 'no' }, contentSchema: false, readOnly: true },
    { markdownDescription: 'a', enumDescriptions: [], 'ui:widget': 'range', tsType: 'Port', unit: 's', note: 'a' },
    { 'x-maximun': 1, deprecationMessage: 'a', defaultSnippets: [], propertyOrder: 1, xml: { name: 'a' } },
  ])('takes an unknown keyword as an annotation, case %#', (annotations) => {
    const schema = { ...annotations, maximum: 5 };
    expect([check(schema, 5), check(schema, null), check(schema, 6)?.rule]).toEqual([null, null, 'maximum']);
  });

  it('keeps the extensions that earlier releases honoured', () => {
    expect(check({ type: 'string', nullable: true }, null)).toBeNull();
    expect(check({ type: 'string', nullable: false }, null)?.rule).toBe('type');
    expect(check({ dependencies: { a: { required: ['b'] } } }, { a: 1 })?.rule).toBe('required');
    const draft07 = { $schema: 'http://json-schema.org/draft-07/schema#', definitions: { a: {} } };
    expect(check({ ...draft07, $ref: '#/definitions/a', type: 'string' }, 1)?.rule).toBe('type');
  });

  it.each([
    '#/$defs/a%20b',
    '#/%24defs/a b',
    '#name',
    'https://schemas.example/app/port.json#/$defs/a%20b',
    'port.json#name',
    '/app/port.json#/components/schemas/id',
    '#/components/schemas/nullable',
    '#inner',
  ])('follows the local reference %s', ($ref) => {
    const type = 'string';
    const schema = {
      $id: 'https://schemas.example/app/port.json',
      items: { $ref },
      $defs: { 'a b': { $anchor: 'name', type } },
      components: { schemas: { id: { type }, nullable: { type }, other: { $anchor: 'inner', type } } },
    };
    expect([check(schema, ['a']), check(schema, [1])?.rule]).toEqual([null, 'type']);
  });

  it.each(['#', '', 'urn:example:tree'])('follows the reference %j to its root', ($ref) => {
    const schema = { $id: 'urn:example:tree', type: 'array', items: { $ref } };
    expect([check(schema, [[]]), check(schema, [[1]])?.path]).toEqual([null, '/0/0']);
  });

  it.each([
    [{ $id: 'https://schemas.example/a.json', $ref: 'b.json' }, 'remote references are not supported'],
    [{ minimum: { $data: '1/low' } }, '#/minimum must be number'],
    [{ dependencies: { a: [1] } }, '#/dependencies/a'],
    [{ $ref: 'https://schemas.example/port.json' }, 'remote references are not supported'],
    [{ $ref: '#/const', const: { type: 'string' } }, 'is not a subschema'],
    [{ type: 'text' }, '#/type must be'],
    [{ pattern: '(?=a)' }, '(?='],
    [{ pattern: 'a{1000}'.repeat(30) }, 'more than 20000 instructions'],
    [{ allOf: times(500, () => ({})) }, 'more than 500 subschemas'],
    ['string', 'must be an object or a boolean'],
  ])('is refused with the cause, case %#', (schema, message) => {
    expect(() => compileSchema(schema)).toThrow(message);
  });
});

describe('the work of a validation', () => {
  it('is linear for patterns and uniqueItems', () => {
    expect(check({ pattern: '^(a+)+$' }, `${'a'.repeat(10_000)}!`)?.rule).toBe('pattern');
    const items = times(10_000, (id) => ({ id, on: true }));
    expect(check({ uniqueItems: true }, items)).toBeNull();
    expect(check({ uniqueItems: true }, [...items, { on: true, id: 7 }])?.rule).toBe('uniqueItems');
  });

  it.each([
    ['^.{1,1000}$', 'x'.repeat(1000)],
    ['.{1,1000}', 'x'.repeat(1000)],
    ['[a-z]{1,1000}$', 'x'.repeat(1000)],
    ['[a-z0-9.-]{1,253}$', 'x'.repeat(100_000)],
    ['^.{0,500}.{0,500}\\S{1,500}$', 'x'.repeat(1000)],
    ['^https?://\\S{1,1000}$', `https://${'x'.repeat(1000)}`],
    ['^[a-z]+:.{1,1000}$', `a:${'x'.repeat(1000)}`],
    ['^(a|b\\d){1,1000}$', 'a'.repeat(600)],
    ['^$|^\\p{L}{1,1000}$', 'ö'.repeat(1000)],
    ['^.{1,1000}.{0,1000}$', 'x'.repeat(600)],
    ['^([a-z]{1,63}\\.){1,15}[a-z]{2,63}$', `${'abcdefghi.'.repeat(15)}example`],
  ])('is within the budget for a valid string under %s', (pattern, text) => {
    expect(check({ pattern }, text)).toBeNull();
  });

  it('is within the budget for a long list of ordinary values', () => {
    expect(
      check(
        { items: { pattern: '.{1,1000}' } },
        times(500, () => 'x'.repeat(1000)),
      ),
    ).toBeNull();
    expect(
      check(
        { items: { enum: times(300, (n) => n) } },
        times(10_000, (n) => n % 300),
      ),
    ).toBeNull();
    expect(
      check(
        { items: { anyOf: [{ type: 'null' }, { type: 'number' }] } },
        times(50_000, (n) => n),
      ),
    ).toBeNull();
  });

  it('does not start a match that could exceed a budget for patterns', () => {
    const budget = new WorkBudget(1_000_000, 1_000);
    expect(compileSchema({ pattern: '^a+$' })('a'.repeat(1_000), budget)?.rule).toBe('budget');
    expect(budget.patternSteps).toBe(0);
  });

  it.each([
    ['allOf', true],
    ['anyOf', false],
  ])('ends at the budget when references double under %s', (keyword, last) => {
    const levels = times(60, (level) => [level, { [keyword]: times(2, () => ({ $ref: `#/$defs/${level + 1}` })) }]);
    expect(check({ $ref: '#/$defs/0', $defs: { ...Object.fromEntries(levels), 60: last } }, 1)?.rule).toBe('budget');
  });

  it('ends when a schema refers to itself, or scans a large value many times', () => {
    expect(check({ $ref: '#' }, 1)?.rule).toBe('budget');
    expect(check({ allOf: times(100, () => ({ minLength: 1 })) }, 'a'.repeat(500_000))?.rule).toBe('budget');
  });
});
