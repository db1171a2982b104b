import { beforeAll, it } from 'vitest';
import { buildSdkPackage } from '../../../support/package-install.js';
import { readSource } from '../../rules/source-files.js';
import { codeBlocks, readDocuments } from '../documents.js';
import { PageRun } from './page-run.js';

/** The pages that users read, by the test file that runs them. The SDK reference is generated from doc comments. */
const GROUPS = {
  start: /^(README\.md|apps\/sdk\/README\.md|docs\/(README|start\/.*)\.md)$/,
  guide: /^docs\/guide\/(?!nest\/|configuration\/).*\.md$/,
  nest: /^docs\/guide\/nest\/.*\.md$/,
  configuration: /^docs\/guide\/configuration\/.*\.md$/,
  recipes: /^docs\/recipes\/.*\.md$/,
  operate: /^docs\/operate\/.*\.md$/,
  reference: /^docs\/reference\/(?!sdk\/).*\.md$/,
};

export const isUsersPage = (path: string): boolean => Object.values(GROUPS).some((group) => group.test(path));

export const PAGE_TEST = {
  tags: ['linux', 'postgres', 'bash', 'curl', 'git', 'haproxy', 'openssl', 'psql', 'python3'],
  // Some pages start several nodes and services, beside the other test files.
  timeout: 300_000,
};

/** Declares a test for each page that has examples. @param checks what to check on a page after its last block */
export function testPages(
  group: keyof typeof GROUPS,
  checks: Record<string, (run: PageRun) => Promise<void>> = {},
): void {
  const pages = readDocuments(GROUPS[group]).filter((page) => codeBlocks(page, /.*/).length > 0);
  const missing = Object.keys(checks).filter((path) => !pages.some((page) => page.path === path));
  if (missing.length > 0) throw new Error(`no such page with examples: ${missing.join(', ')}`);
  beforeAll(buildSdkPackage, PAGE_TEST.timeout);
  it.each(pages.map(({ path }) => path))('%s works as it is printed', PAGE_TEST, async (path) => {
    const run = await PageRun.start({ path, text: readSource(path) });
    await checks[path]?.(run);
    await run.finish();
  });
}
