// Runs the examples of the previous release's manual on this build. Each works, or is listed in changes.ts.
// @module-tag posix
import { cpSync, existsSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { compileSamples, samplesOf } from '../../../repo/docs/compile-samples.js';
import { codeBlocks, type Document } from '../../../repo/docs/documents.js';
import { type Block, isRun, parseBlock } from '../../../repo/docs/examples/block.js';
import { PageRun } from '../../../repo/docs/examples/page-run.js';
import { linkedProject, open } from '../../../repo/docs/examples/page-shell.js';
import { isUsersPage, PAGE_TEST } from '../../../repo/docs/examples/pages.js';
import { readSource, ROOT } from '../../../repo/rules/source-files.js';
import { buildSdkPackage } from '../../../support/package-install.js';
import { RELEASE } from '../released-build.js';
import { FAILURES, OTHER_OUTPUTS, UPGRADE_PAGE } from './changes.js';

const releasedFiles = (folder: string): string[] =>
  readdirSync(join(RELEASE.root, folder), { recursive: true, encoding: 'utf8' }).map((path) => `${folder}/${path}`);
const released = (path: string): Document => ({ path, text: readFileSync(join(RELEASE.root, path), 'utf8') });
const current = (path: string): Document => ({ path, text: existsSync(join(ROOT, path)) ? readSource(path) : '' });
const blocksOf = (page: Document): Block[] => codeBlocks(page, /.*/).map(parseBlock).filter(isRun);
const scriptOf = (page: Document): string => JSON.stringify(blocksOf(page).map(({ info, text }) => [info, text]));

const LISTED = [...Object.keys(FAILURES), ...Object.keys(OTHER_OUTPUTS)];
const PAGES = ['README.md', 'apps/sdk/README.md', ...releasedFiles('docs')].filter(isUsersPage).map(released);

// The tests of the current manual and of `examples` cover what has not changed.
const CHANGED_PAGES = PAGES.filter((page) => {
  const blocks = blocksOf(page);
  const isListed = blocks.some(({ place }) => LISTED.includes(place));
  return isListed || (blocks.length > 0 && scriptOf(page) !== scriptOf(current(page.path)));
}).map(({ path }) => path);
const CHANGED_PROJECTS = releasedFiles('examples')
  .filter((path) => /^examples\/[^/]+\/tsconfig\.json$/.test(path))
  .map((path) => dirname(path))
  .filter((project) =>
    releasedFiles(`${project}/src`).some((path) => path.endsWith('.ts') && released(path).text !== current(path).text),
  );

/** A listed block must fail as it is printed, and work after its edit, so that the page can go on. */
async function step(run: PageRun, block: Block): Promise<void> {
  if (!isRun(block)) return;
  const { place, text } = block;
  // Its reader has the OpenTelemetry of that time, whose packages were since renamed.
  const telemetry = 'node_modules/@opentelemetry';
  if (text.includes('@opentelemetry/') && !existsSync(join(run.folder, telemetry)))
    symlinkSync(join(RELEASE.root, telemetry), join(run.folder, telemetry));
  const failure = FAILURES[place];
  const edit = (failure ?? OTHER_OUTPUTS[place])?.edit;
  if (edit === undefined) return run.step(block);
  await expect(run.step(block), `${place} is listed, but works`).rejects.toThrow(place);
  if (failure !== undefined) expect(run.lastOutput, place).toMatch(failure.error);
  await run.step({ ...block, text: text.replace(...edit) });
}

beforeAll(buildSdkPackage, PAGE_TEST.timeout);

it.for(CHANGED_PAGES)('%s works, or fails with an error that names its step', PAGE_TEST, async (path) => {
  const run = await PageRun.start(released(path), step);
  await run.finish();
});

it('lists only blocks that run, and errors that the upgrade page shows', () => {
  const places = PAGES.flatMap(blocksOf).map(({ place }) => place);
  expect(places.length).toBeGreaterThan(500);
  expect(LISTED.filter((place) => !places.includes(place))).toEqual([]);
  const sections = readSource(UPGRADE_PAGE).split(/^#+ /m);
  for (const { heading, error } of Object.values(FAILURES)) {
    const section = sections.find((text) => text.startsWith(`${heading}\n`));
    expect(section, heading).toMatch(error);
  }
});

it('compiles the samples', () => {
  const samples = samplesOf(PAGES);
  expect(samples.length).toBeGreaterThan(50);
  expect(compileSamples(samples)).toEqual([]);
});

it.for(CHANGED_PROJECTS)('compiles %s', { tags: ['linux', 'bash'] }, async (project) => {
  const folder = join(linkedProject(), project);
  cpSync(join(RELEASE.root, project), folder, { recursive: true });
  const compiler = open('"$TSC" --noEmit', folder, { TSC: join(ROOT, 'node_modules/.bin/tsc') });
  expect(await compiler.exitCode, compiler.output()).toBe(0);
});
