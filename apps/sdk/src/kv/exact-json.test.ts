import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MAX_JSON_DEPTH } from '@latchkey/contracts';
import { parseExactly, stringifyExactly } from './exact-json.js';
import { toBytes } from './text-codec.js';

const nested = (depth: number): unknown => JSON.parse('['.repeat(depth) + ']'.repeat(depth));
const cycle: Record<string, unknown> = {};
cycle['self'] = cycle;

describe('writing JSON', () => {
  it.each<[string, unknown]>([
    ['value is NaN', Number.NaN],
    ['value.b[1] is Infinity', { a: {}, b: [1, Number.POSITIVE_INFINITY] }],
    ['pass [...set]', new Set([1])],
    ['pass Object.fromEntries(map)', { a: runInNewContext('new Map()') }],
    ['value[0] is undefined', [undefined]],
    ['value is undefined', undefined],
    ['value.a is of type Function', { a: () => 1 }],
    ['type Symbol', [Symbol('a')]],
    ['type RegExp', /a/],
    ['type Error', new Error('a')],
    ['await it first', Promise.resolve(1)],
    ['base64', new Uint8Array(1)],
    ['pass it as a string', 1n],
    ['value.at is an invalid Date', { at: new Date(Number.NaN) }],
    ['value.self is a circular reference', cycle],
    ['deeper than 100', nested(MAX_JSON_DEPTH + 1)],
  ])('refuses a value that would change: %s', (message, value) => {
    expect(() => stringifyExactly(value, 'value')).toThrow(message);
  });

  it('takes dates, class instances, shared objects and absent properties', () => {
    const shared = new (class {
      max = 5;
    })();
    const value = { at: new Date(0), a: shared, b: shared, none: undefined, deep: nested(MAX_JSON_DEPTH - 1) };
    expect(stringifyExactly(value, 'value')).toBe(JSON.stringify(value));
  });

  it('can read back whatever it writes', async () => {
    await fc.assert(
      fc.property(fc.json(), (text) => {
        expect(parseExactly(stringifyExactly(JSON.parse(text), 'value'))).toEqual(JSON.parse(text));
      }),
    );
  });
});

describe('reading JSON', () => {
  it.each(['1234567890123456789', '{"a\\\\":[-9007199254740993]}', '12e3456', '1e-400', '0.12345678901234567890123'])(
    'refuses %s, which JavaScript would change',
    (text) => expect(() => parseExactly(text)).toThrow('does not fit'),
  );

  it.each(['1.10', '1E3', '0e5', '0.10000000000000001', '"\\" 1234567890123456789"', '100000000000000000000'])(
    'takes %s',
    (text) => expect(parseExactly(text)).toBe(JSON.parse(text)),
  );
});

describe('a raw value', () => {
  it.each([['\ud83d'], [new Uint16Array([256])], [['a']], [5], [{}], [null]])(
    '%j is refused, not converted',
    (value) => {
      // As a caller without types may do.
      expect(() => toBytes(value as string)).toThrow(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
    },
  );
});
