import { expect, it } from 'vitest';
import { readDocuments, withoutCodeBlocks } from './documents.js';

/** A bar ends a cell even inside a code span, unless it is escaped. */
const cellCount = (row: string): number =>
  row
    .trim()
    .replace(/^\||(?<!\\)\|$/g, '')
    .split(/(?<!\\)\|/).length;

/** Markdown pads a short row and cuts a long one, without an error. */
function unevenRows(text: string): string[] {
  return (withoutCodeBlocks(text).match(/(^ *\|.*\n?)+/gm) ?? []).flatMap((table) => {
    const [header = '', ...rows] = table.trim().split('\n');
    return rows.filter((row) => cellCount(row) !== cellCount(header));
  });
}

it('gives every row of a table as many cells as its header', () => {
  const rows = readDocuments(/\.md$/).flatMap(({ path, text }) => unevenRows(text).map((row) => `${path}: ${row}`));
  expect(rows).toEqual([]);
});

it('finds a short row and a long one', () => {
  const uneven = ['| a |', '| `a|b` | c |'];
  expect(unevenRows(['| A | B |', '| - | - |', '| a \\| b | |', ...uneven].join('\n'))).toEqual(uneven);
});
