import { describe, expect, it } from 'vitest';
import { parseValue, showValue } from './json-value.js';

describe('values on the command line', () => {
  it.each([
    ['100', 100],
    ['true', true],
    ['null', null],
    ['{"max":1}', { max: 1 }],
    ['"100"', '100'],
    ['hello', 'hello'],
    ['1.2.3', '1.2.3'],
  ])('reads %s as JSON if it is, else as text', (text, value) => {
    expect(parseValue(text, false)).toEqual(value);
  });

  it.each(['{max: 1}', '[1,', '"open'])('refuses %s, which was meant as JSON', (text) => {
    expect(() => parseValue(text, false)).toThrow(/not valid JSON/);
    expect(parseValue(text, true)).toBe(text);
  });

  it.each(['1234567890123456789', '12e3456', '1e-999', '0.12345678901234567890', '{"id":[9007199254740993]}'])(
    'refuses %s, which a double cannot hold',
    (text) => {
      expect(() => parseValue(text, false)).toThrow(/cannot be stored exactly.*--string/);
    },
  );

  it.each([
    ['1.10', 1],
    ['1e3', 1],
    ['[2.0]', 1],
    ['1.1', 0],
    ['"1.10"', 0],
  ])('notes a respelled number in %s: %i', (text, count) => {
    const notes: string[] = [];
    expect(parseValue(text, false, (line) => notes.push(line))).toEqual(JSON.parse(text));
    expect(notes.filter((line) => line.includes('--string'))).toHaveLength(count);
  });

  it('refuses a duplicate key within one object', () => {
    expect(() => parseValue('{"a":{"b":1},"b":1,"a":2}', false)).toThrow('duplicate key "a"');
  });

  it('takes everything as text when told so', () => {
    expect(parseValue('100', true)).toBe('100');
  });

  it('shows text without quotes and the rest as JSON', () => {
    expect([showValue('a b'), showValue(100), showValue({ a: [1] })]).toEqual(['a b', '100', '{"a":[1]}']);
  });
});

it('does not repeat malformed JSON, which may hold a password', () => {
  expect(() => parseValue('{"password":"hunter2",}', false)).not.toThrow('hunter2');
});
