import { expect, it } from 'vitest';
import { nestedLists, selectText } from './sql-runner.js';

it.each([
  [{ rows: [{ id: 'text' }] }, 'text'],
  [[[{ id: 'text' }], 1], 'text'],
  [[['text']], 'text'],
  [[{ id: 7 }], null],
  [[null], null],
  [[], null],
  [undefined, null],
])('reads from the result %j the text %j', async (result, text) => {
  expect(await selectText({ query: () => Promise.resolve(result) }, 'SELECT')).toBe(text);
});

it('follows a result that contains itself for eight levels', () => {
  const result: unknown[] = [];
  result.push(result);
  expect(nestedLists(result)).toHaveLength(8);
});
