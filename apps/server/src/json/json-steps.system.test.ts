import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { atOnce } from '@latchkey/scheduler';
import { jsonChunks, JsonText, LazyList, NestedTooDeep, textOf } from './json-chunks.js';
import { parseInSteps } from './parse-in-steps.js';

const outcome = (parse: () => unknown) => {
  try {
    return JSON.stringify(parse());
  } catch (error) {
    return error instanceof SyntaxError ? 'refused' : error;
  }
};
const agrees = (text: string, pieceCharacters: number) =>
  expect(outcome(() => atOnce(parseInSteps(text, () => undefined, pieceCharacters)))).toBe(
    outcome(() => JSON.parse(text)),
  );
const pieces = fc.integer({ min: 1, max: 12 });

describe('parsing in steps', () => {
  it('gives what JSON.parse gives, also for a text with one character added or dropped', () => {
    const edits = fc.tuple(fc.nat(), fc.constantFrom('', ' ', ',', ':', '"', '[', ']', '{', '}', '1'), fc.nat(1));
    fc.assert(
      fc.property(fc.json(), edits, pieces, (text, [at, added, dropped], size) => {
        agrees(text, size);
        agrees(text.slice(0, at % text.length) + added + text.slice((at % text.length) + dropped), size);
      }),
      { numRuns: 3_000 },
    );
  });

  it('refuses the same sequences of tokens', () => {
    const tokens = fc.array(fc.constantFrom('[', ']', '{', '}', ',', ' ', '1', '"a":', '"__proto__":', '[]'), {
      maxLength: 9,
    });
    fc.assert(
      fc.property(tokens, pieces, (parts, size) => {
        agrees(parts.join(''), size);
      }),
      { numRuns: 10_000 },
    );
  });

  it('never gives JSON.parse much of a dense text', () => {
    let longest = 0;
    atOnce(parseInSteps(`{"a":[${'[],'.repeat(300_000)}0]}`, (piece) => (longest = Math.max(longest, piece.length))));
    expect(longest).toBeLessThan(40_000);
  });
});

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
