// Compares the generated parts of the reference with the code. `npm run docs:reference` rewrites them.
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readSource, ROOT } from '../rules/source-files.js';
import { withoutCodeBlocks } from './documents.js';
import { commandReference } from './generated/commands.js';
import { limitTable } from './generated/figures.js';
import { FIRST_LIMITS } from './generated/first-limits.js';
import { LIMITS } from './generated/limits.js';
import { withSections } from './generated/markdown.js';
import { settingsReference } from './generated/node-settings.js';
import { identityTable, LOAD_LIMITS } from './generated/overload.js';
import { headline, performanceSections } from './generated/performance.js';
import { responseSchemas } from './generated/response-schemas.js';

/** The sections of each page, by the name in their marker. */
const PAGES: Readonly<Record<string, () => Record<string, string>>> = {
  'docs/reference/commands.md': () => commandReference(readSource('docs/reference/commands.md')),
  'docs/reference/node-settings.md': () => ({ settings: settingsReference() }),
  'docs/reference/limits.md': () => ({
    first: limitTable(FIRST_LIMITS, ['Question', 'Limit', 'Beyond it']),
    ...Object.fromEntries(Object.entries(LIMITS).map(([name, limits]) => [name, limitTable(limits)])),
  }),
  'docs/reference/overload.md': () => ({ load: limitTable(LOAD_LIMITS), identity: identityTable() }),
  'docs/reference/performance.md': performanceSections,
  'README.md': () => ({ figures: headline() }),
};

describe.each(Object.entries(PAGES))('%s', (page, sections) => {
  it('agrees with the code; if not, run `npm run docs:reference`', async () => {
    const path = join(ROOT, page);
    await expect(withSections(path, readSource(page), sections())).toMatchFileSnapshot(path);
  });

  it('generates nothing that a site would read as a tag or a template', () => {
    const text = withoutCodeBlocks(Object.values(sections()).join('\n'));
    expect(text.replace(/`[^`\n]*`/g, '').match(/.*[<{].*/g)).toBeNull();
    expect(text).not.toContain('{{');
  });
});

it('has the schemas that the types of responses give; if not, run `npm run docs:reference`', async () => {
  await expect(responseSchemas()).toMatchFileSnapshot(
    join(ROOT, 'apps/server/src/features/docs/response-schemas.json'),
  );
}, 120_000);

describe('the generator', () => {
  it('refuses a node setting without a description', () => {
    expect(() => settingsReference(['LATCHKEY_NODE_ID', 'LATCHKEY_NEW'])).toThrow('describe LATCHKEY_NEW in');
  });

  it('refuses a page that has lost a marker', () => {
    expect(() => withSections('page.md', '# Limits\n', { first: '' })).toThrow('needs them for [first]');
  });
});
