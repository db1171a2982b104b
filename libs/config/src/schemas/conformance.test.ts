import { expect, it } from 'vitest';
import { compileSchema, WorkBudget } from './index.js';

const DRAFT_07 = { $schema: 'http://json-schema.org/draft-07/schema#' };
const integer = { type: 'integer' };
const isValid = (schema: unknown, value: unknown) =>
  compileSchema(schema, { isStored: true })(value, new WorkBudget()) === null;

it.each<[schema: object, valid: unknown, invalid: unknown]>([
  [{ $defs: { x: integer }, properties: { c: { $dynamicRef: '#/$defs/x' } } }, { c: 1 }, { c: 'a' }],
  [{ $defs: { 'x %': { $dynamicAnchor: 'x', ...integer } }, items: { $dynamicRef: '#x' } }, [1], ['a']],
  [{ $dynamicAnchor: 'x', type: 'array', items: { $dynamicRef: '#x' } }, [[]], [[1]]],
  [{ $defs: { x: integer, y: { minimum: 1 } }, $ref: '#/$defs/x', $dynamicRef: '#/$defs/y' }, 1, 0],
  [{ prefixItems: [{ type: 'string' }], contains: { const: 'a' } }, ['a'], []],
  [{ ...DRAFT_07, items: [{ type: 'string' }], contains: { const: 'a' } }, ['a'], []],
  [{ prefixItems: [true, true, integer], uniqueItems: true }, [1, 2], [1, 1]],
  [{ prefixItems: [true, integer], contains: { const: 'a' } }, ['a'], ['b']],
  [{ items: { contains: integer } }, [[1], [2]], [[1], []]],
  [{ contains: integer, minContains: 0, maxContains: 1 }, [], [1, 2]],
  [
    { anyOf: [{ properties: { a: { const: 1 } } }, { properties: { b: true } }], unevaluatedProperties: false },
    { b: 1 },
    { constructor: 1 },
  ],
  [{ patternProperties: { '^c': true }, unevaluatedProperties: false }, { constructor: 1 }, { toString: 1 }],
  [{ anyOf: [{ items: { type: 'string' } }, true], unevaluatedItems: false }, ['a', 'b'], [1]],
  [{ anyOf: [{ prefixItems: [{ const: 1 }] }, true], unevaluatedItems: integer }, [1, 2], ['a']],
  [{ const: { constructor: { a: 1 } } }, { constructor: { a: 1 } }, { constructor: { a: 2 } }],
  [{ enum: [1, { valueOf: 1, b: 2 }] }, { b: 2, valueOf: 1 }, '1'],
  [{ pattern: '^.$' }, '😀', '\r'],
  [{ pattern: '^.$' }, 'a', '\u2028'],
  [{ pattern: '^[.]\\.\\\\.$' }, '..\\a', 'a.\\a'],
  [{ pattern: '(?s)^.$' }, '\n', 'ab'],
  [{ pattern: '^\\ud83d\\ude00$' }, '😀', 'a'],
  [{ pattern: '^[\\ud83d\\ude00-\\ud83d\\ude02]$' }, '😁', 'a'],
  [{ pattern: '^\\p{Script=Greek}$' }, 'α', 'a'],
])('%j takes %j and refuses %j', (schema, valid, invalid) => {
  expect([isValid(schema, valid), isValid(schema, invalid)]).toEqual([true, false]);
});

it('says that nested counts multiply', () => {
  expect(() => compileSchema({ pattern: '^([a-z]{1,63}\\.){1,20}$' })).toThrow('nested counts multiply');
});

it('refuses a new schema for which unevaluatedItems or unevaluatedProperties would let too much pass', () => {
  const condition = { if: { properties: { a: { const: 1 } } }, unevaluatedProperties: false };
  expect(isValid({ contains: { type: 'string' }, unevaluatedItems: false }, ['a', 1])).toBe(true);
  const anyOf = [{ properties: { a: true }, required: ['b'] }, { properties: { c: true } }];
  const items = { anyOf, patternProperties: { b: true }, unevaluatedProperties: false };
  const list = [{ a: 1, b: 1 }, { a: 1 }];
  expect(isValid({ items }, list)).toBe(true);
  expect(isValid({ items: { $ref: '#/$defs/items' }, $defs: { items } }, list)).toBe(false);
  expect(() => compileSchema({ contains: { type: 'string' }, unevaluatedItems: false })).toThrow('use "items"');
  expect(() => compileSchema({ items })).toThrow('use "$ref"');
  expect(() => compileSchema({ items: { $ref: '#/$defs/items' }, $defs: { items } })).not.toThrow();
  expect(() => compileSchema(condition)).toThrow('lists "a"');
  expect(() => compileSchema({ ...condition, properties: { a: true } })).not.toThrow();
  expect(isValid(condition, { a: 1 })).toBe(false);
  expect(isValid({ ...condition, else: { type: 'object' } }, { a: 2 })).toBe(true);
});
