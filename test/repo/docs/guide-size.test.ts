import { expect, it } from 'vitest';
import { codeBlocks, CODE_COLUMNS_MAX, readDocuments } from './documents.js';

const WORDS_MAX = 900;

const withoutComments = (text: string): string => text.replace(/<!--.*?-->/gs, '');

/** Counts what a reader sees, code included. Signs such as `|` and `=>` are no words. */
const wordCount = (text: string): number =>
  withoutComments(text)
    .split(/\s+/)
    .filter((word) => /\w/.test(word)).length;

it('keeps each guide and recipe short enough for one task', () => {
  const pages = readDocuments(/^docs\/(guide|recipes)\/.*\.md$/).map(({ path, text }) => ({
    path,
    words: wordCount(text),
  }));
  expect(pages.length).toBeGreaterThan(40);
  expect(pages.filter(({ words }) => words > WORDS_MAX)).toEqual([]);
});

it("keeps each line of an example within the site's column", () => {
  const lines = readDocuments(/^docs\/(README|(start|guide|recipes|operate)\/.*)\.md$/)
    // The site wraps `text` blocks.
    .flatMap(({ path, text }) => codeBlocks({ path, text: withoutComments(text) }, /^(?!text$)/))
    .flatMap(({ path, text }) => text.split('\n').map((line) => ({ path, line })));
  expect(lines.length).toBeGreaterThan(1_000);
  expect(lines.filter(({ line }) => line.length > CODE_COLUMNS_MAX)).toEqual([]);
});
