import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { codeOf, cutToBytes, formatDuration, messageOf, parseDuration } from './index.js';

it.each([
  [-5, '0 ms'],
  [0.44, '0.4 ms'],
  [999.6, '999 ms'],
  [1_000, '1 s'],
  [59_999, '59.9 s'],
  [60_000, '1 min'],
  [250_000, '4 min 10 s'],
  [7_500_000, '2 h 5 min'],
  [273_600_000, '3 d 4 h'],
])('shows %d ms as %s', (ms, text) => {
  expect(formatDuration(ms)).toBe(text);
});

it('reads a duration only with its unit', () => {
  expect(['1.5m', '2d', '10', '1h30m', ' 1s'].map(parseDuration)).toEqual([90_000, 172_800_000, NaN, NaN, NaN]);
});

it('cuts text between two characters', () => {
  expect([0, 4, 5].map((maxBytes) => cutToBytes('a🔑b', maxBytes))).toEqual(['', 'a', 'a🔑']);
  expect(cutToBytes('\ud800', 3)).toBe('\ufffd');
});

it('describes anything that is thrown', () => {
  const thrown = [runInNewContext('new Error("far")'), new TypeError(''), 'text', null, Object.create(null)];
  expect(thrown.map(messageOf)).toEqual(['far', 'TypeError', 'text', 'null', 'an error that has no text']);
  expect([{ code: 'ENOENT' }, { code: 1 }, undefined].map(codeOf)).toEqual(['ENOENT', null, null]);
});
