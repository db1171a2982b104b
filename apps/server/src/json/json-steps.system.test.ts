import { describe, expect, it } from 'vitest';
import { jsonChunks, JsonText, LazyList, NestedTooDeep, textOf } from './json-chunks.js';

describe('writing in steps', () => {
  it('gives what JSON.stringify gives, in small chunks', () => {
    const value = {
      gone: undefined,
      list: Array.from({ length: 100_000 }, (_, index) => ({ [`k${index % 9}`]: [null, 'ä\n'] })),
    };
    const chunks = [...jsonChunks(value)];
    expect(chunks.join('') === JSON.stringify(value)).toBe(true);
    expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(80_000);
  });

  it('makes one item of a lazy list in each step', () => {
    let madeCount = 0;
    const seen = new Set(Array.from(jsonChunks(new LazyList([1, 2, 3], () => (madeCount += 1))), () => madeCount));
    expect([...seen]).toEqual([0, 1, 2, 3]);
    expect(textOf(jsonChunks({ a: new JsonText(['[1', ']']), b: new LazyList([1], String) }))).toBe(
      '{"a":[1],"b":["1"]}',
    );
  });

  it('refuses any depth beyond its limit', () => {
    const nested = (depth: number) => JSON.parse('['.repeat(depth) + '0,'.repeat(5_000) + '0' + ']'.repeat(depth));
    expect(() => textOf(jsonChunks(nested(100), 100))).not.toThrow();
    for (const depth of [101, 50_000]) expect(() => textOf(jsonChunks(nested(depth), 100))).toThrow(NestedTooDeep);
  });
});

it('writes a long text in pieces, without splitting a surrogate pair', () => {
  const value = { text: `a${'😀\n"'.repeat(100_000)}${'😀'.repeat(100_000)}` };
  const chunks = [...jsonChunks(value)];
  expect(chunks.join('') === JSON.stringify(value)).toBe(true);
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(200_000);
});
