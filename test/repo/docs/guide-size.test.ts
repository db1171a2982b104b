import { expect, it } from 'vitest';
import { readDocuments } from './documents.js';

const WORDS_MAX = 900;

/** Counts what a reader sees, code included. Signs such as `|` and `=>` are no words. */
const wordCount = (text: string): number =>
  text
    .replace(/<!--.*?-->/gs, '')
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
