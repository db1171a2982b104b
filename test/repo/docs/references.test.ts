import { describe, expect, it } from 'vitest';
import { readSource } from '../rules/source-files.js';
import { type Document, FILES, readDocuments } from './documents.js';
import { brokenLinks, danglingCitations, missingPaths } from './references.js';

const PAGES = readDocuments(/\.md$/);
// Released fixtures are frozen, and this folder has broken references on purpose.
const TEXTS = readDocuments(/^(?!test\/(repo\/docs|release\/compatibility\/fixtures)\/).*\.(md|ts|mjs|txt|yml|sh)$/);

const problems = (documents: readonly Document[], check: (document: Document) => string[]): string[] =>
  documents.flatMap((document) => check(document).map((problem) => `${document.path}: ${problem}`));

describe('the documentation', () => {
  it('has no broken link or anchor', () => {
    expect(problems(PAGES, brokenLinks)).toEqual([]);
  });

  it('names only paths that exist', () => {
    expect(problems(PAGES, missingPaths)).toEqual([]);
  });

  it('contains everything that pages and sources cite', () => {
    expect(problems(TEXTS, danglingCitations)).toEqual([]);
  });

  it('has every page in one of its parts, and linked from its index', () => {
    const internals = readSource('docs/internals/README.md').replaceAll('](', '](internals/');
    const index = readSource('docs/README.md') + internals;
    const pages = FILES.flatMap((path) => /^docs\/(?!README|internals\/decisions\/)(.*\.md)$/.exec(path)?.[1] ?? []);
    expect(pages).toContain('start/tutorial.md');
    expect(pages.filter((page) => !/^(start|guide|recipes|operate|reference|internals)\//.test(page))).toEqual([]);
    expect(pages.filter((page) => !index.includes(`(${page})`))).toEqual([]);
  });

  it('lists exactly the metrics that a node defines', () => {
    const sources = readDocuments(/^apps\/server\/src\/(features\/|job-)metrics\/.*(?<!\.test)\.ts$/);
    const defined = sources.flatMap(({ text }) => text.match(/(?<=')(latchkey|process)_\w+/g) ?? []);
    const page = readSource('docs/reference/metrics.md');
    expect(defined).toContain('latchkey_term');
    expect(new Set(page.match(/(?<=`)(latchkey|process)_\w+/g))).toEqual(new Set(defined));
  });
});

describe('the reference checks', () => {
  it.each([
    [
      '[a](gone.md) [b](http.md#gone) [c](#gone) [d](http.md#errors)',
      brokenLinks,
      ['gone.md', 'http.md#gone', '#gone'],
    ],
    ['`libs/raf` `libs/raft` `libs/*/gone.ts`', missingPaths, ['libs/raf', 'libs/*/gone.ts']],
    ['FAILURE-MODES 1, 999; decision 999; decision 1', danglingCitations, ['FAILURE-MODES 1, 999', 'decision 999']],
    ['docs/gone.md, NOTES §2, PLANS.md, README.md', danglingCitations, ['docs/gone.md', 'NOTES', 'PLANS']],
  ])('find what is broken in %s', (text, check, expected) => {
    expect(check({ path: 'docs/reference/commands.md', text })).toEqual(expected);
  });
});
