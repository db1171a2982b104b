import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { scratchDirectory } from '../../support/scratch.js';
import { codeBlocks, FILES } from '../docs/documents.js';
import { readSource, ROOT } from './source-files.js';

describe('the release workflow', () => {
  type Job = { if?: string; needs?: string | string[]; permissions?: object; steps?: { run?: string }[] };
  const text = readSource('.github/workflows/release.yml');
  const { on, jobs }: { on: object; jobs: Record<string, Job> } = parse(text);
  const before = (job: string): string[] => [jobs[job]?.needs ?? []].flat().flatMap((each) => [each, ...before(each)]);
  const writers = Object.keys(jobs).filter((job) => Object.values(jobs[job]?.permissions ?? {}).includes('write'));

  it('lets no job write before everything is built, tested and audited', () => {
    expect(writers).toEqual(['image', 'chart', 'site', 'npm']);
    for (const job of writers)
      expect(before(job)).toEqual(expect.arrayContaining(['ci', 'audit', 'build', 'build-image']));
    expect(text).not.toContain('secrets.');
  });

  it('runs exactly the jobs that cannot write when it is started by hand', () => {
    expect(on).toHaveProperty('workflow_dispatch');
    expect(Object.keys(jobs).filter((job) => jobs[job]?.if === "github.event_name == 'push'")).toEqual(writers);
  });

  it('lets no job wait for one that needs the consent of npm', () => {
    const asking = Object.keys(jobs).filter((job) =>
      jobs[job]?.steps?.some(({ run = '' }) => /publish-package|check-npm-name/.test(run)),
    );
    expect(asking).toContain('npm');
    expect(Object.keys(jobs).filter((job) => before(job).some((each) => asking.includes(each)))).toEqual([]);
  });

  it('finds each native package in the lock file for arm64 too', () => {
    const paths = Object.keys(JSON.parse(readSource('package-lock.json')).packages);
    const native = paths.filter((path) => path.includes('linux-x64'));
    expect(native).not.toEqual([]);
    expect(paths).toEqual(expect.arrayContaining(native.map((path) => path.replace('x64', 'arm64'))));
  });
});

describe('tools/release/insert-names.mjs', { tags: ['posix'] }, () => {
  const NAMES = {
    NPM_PACKAGE: 'locks',
    NPM_SDK_PACKAGE: '@example/client',
    IMAGE: 'registry.example.com/owner/locks',
    CHARTS: 'registry.example.com/owner/charts',
    REPOSITORY_URL: 'https://example.com/Owner/Locks',
    SITE_URL: 'https://pages.example.com',
  };
  const INPUTS = FILES.filter((path) =>
    /^(docs\/.*\.md|deploy\/.*|(apps\/sdk\/)?README\.md|CHANGELOG\.md|package\.json)$/.test(path),
  );

  function insertNames(variables = {}, readme = readSource('README.md')) {
    const cwd = scratchDirectory();
    for (const path of INPUTS) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      cpSync(join(ROOT, path), join(cwd, path));
    }
    writeFileSync(join(cwd, 'README.md'), readme);
    const script = join(ROOT, 'tools/release/insert-names.mjs');
    const env = { ...NAMES, ...variables };
    const { status, stderr } = spawnSync(process.execPath, [script], { cwd, env, encoding: 'utf8' });
    return { status, stderr, files: INPUTS.map((path) => ({ path, text: readFileSync(join(cwd, path), 'utf8') })) };
  }

  it('leaves users no command that needs a checkout, except where its page says so', () => {
    const { stderr, files } = insertNames();
    expect(stderr).toBe('');
    const forUsers = files.filter(({ path }) => !path.startsWith('docs/internals/'));
    const needsCheckout = /needs=checkout|deploy\/helm|cd deploy|localhost\/latchkey|docker build|%[A-Z_]+%/;
    const commands = forUsers.flatMap((file) =>
      file.path.endsWith('.md') ? codeBlocks(file, /^/) : [{ ...file, line: 1 }],
    );
    const left = commands.filter((block) => needsCheckout.test(`${block.info} ${block.text}`)).map(({ path }) => path);
    // The benchmarks, and the install from git.
    expect(new Set(left)).toEqual(
      new Set(['docs/reference/feature-times.md', 'docs/reference/performance.md', 'docs/start/install.md']),
    );
  });

  it('names the version of the chart only where the reader installs or upgrades', () => {
    const { version } = JSON.parse(readSource('package.json'));
    const commands = insertNames().files.flatMap(({ text }) => text.match(/^helm .* oci:(.*\\\n)*.*/gm) ?? []);
    expect(commands.length).toBeGreaterThan(5);
    expect(commands.filter((command) => !command.includes('--version "${INSTALLED_VERSION:?'))).toEqual([
      expect.stringContaining(`--version ${version} \\\n  -f values.yaml --set image.tag=${version}`),
      expect.stringMatching(`^helm install .* --version ${version}`),
    ]);
  });

  it.each([
    [{ NPM_PACKAGE: '' }, 'Set NPM_PACKAGE to an npm name that you own'],
    [{ NPM_SDK_PACKAGE: '@example/client@1' }, 'Set NPM_SDK_PACKAGE'],
    [{ NPM_PACKAGE: '@example/client' }, 'must differ'],
    [{ IMAGE: 'https://registry.example.com/owner/locks' }, 'Set IMAGE'],
    [{ SITE_URL: '' }, 'Set SITE_URL'],
  ])('refuses %j', (variables, message) => {
    expect(insertNames(variables)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
  });

  it.each([
    ['<!-- checkout -->\na\n<!-- checkout -->\nb\n<!-- release\nc\n-->\n', 'lacks its partner'],
    ['<!-- release\nc\n-->\n', 'lacks its partner'],
    ['<!-- checkout -->\nb\n<!-- release\n%IMGAE%\n-->\n', '%IMGAE% is no name'],
  ])('refuses the page %j', (readme, message) => {
    expect(insertNames({}, readme)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
  });
});
