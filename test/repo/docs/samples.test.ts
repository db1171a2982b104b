import { describe, expect, it } from 'vitest';
import { parseClusterFile } from '../../../apps/cli/src/cluster/cluster-file.js';
import { readSource } from '../rules/source-files.js';
import { compileSamples, samplesOf } from './compile-samples.js';
import { codeBlocks, readDocuments } from './documents.js';

// The examples in the generated reference come from doc comments, which have no imports.
const PAGES = readDocuments(/^(?!docs\/reference\/sdk\/).*\.md$/);

describe('samples in the documentation', () => {
  it('compile against the current API', { timeout: 300_000 }, () => {
    const samples = samplesOf(PAGES);
    expect(samples.map(({ path }) => path)).toContain('docs/guide/locks.md');
    // The planted error shows that the prelude's types resolve and do not fall back to `any`.
    const planted = { path: 'planted.md', line: 1, text: 'latchkey.noSuchMethod();' };
    expect(compileSamples([...samples, planted])).toEqual([expect.stringMatching(/^planted.md:2: .*noSuchMethod/)]);
  });

  it("include the README's program, whole", () => {
    const programs = codeBlocks({ path: 'README.md', text: readSource('README.md') }, /^[jt]s$/);
    expect(programs.map(({ text }) => text)).toEqual([readSource('examples/quick-start.mjs')]);
  });

  it('are valid cluster files', () => {
    const files = PAGES.flatMap((page) => codeBlocks(page, /^ya?ml$/)).filter(({ text }) =>
      /^(clusterId|nodes):/m.test(text),
    );
    expect(files.map(({ path }) => path)).toContain('docs/reference/node-settings.md');
    const warnings: string[] = [];
    for (const { path, line, text } of files) {
      parseClusterFile(text, `${path}:${line}`, (warning) => warnings.push(warning));
    }
    expect(warnings).toEqual([]);
  });
});
