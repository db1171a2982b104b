import { execFileSync } from 'node:child_process';
import { relative, sep } from 'node:path';
import { expect, it } from 'vitest';
import { kindOf, stemOf } from '../../support/suites.js';
import { readSource, repositoryFiles, ROOT, typescriptFiles } from './source-files.js';

const { scripts } = JSON.parse(readSource('package.json')) as { scripts: Record<string, string> };

/** Asks Vitest which files the script would run. */
function filesOf(script: string): string[] {
  const filters = scripts[script]?.split('vitest run ')[1]?.split(' ') ?? [];
  const args = ['node_modules/vitest/vitest.mjs', 'list', ...filters, '--filesOnly', '--json'];
  const listed = JSON.parse(execFileSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' })) as {
    file: string;
  }[];
  return listed.map(({ file }) => relative(ROOT, file).replaceAll(sep, '/'));
}

const files = typescriptFiles().filter((path) => /\.test\.tsx?$/.test(path) && !path.startsWith('examples/'));

it.each([
  ['test', 'quick'],
  ['test:system', 'system'],
  ['test:release', 'release'],
])('runs in %s each %s test once, except those that need Kubernetes', (script, kind) => {
  const expected = files.filter((path) => kindOf(path) === kind && !path.startsWith('test/distribution/kubernetes/'));
  expect(filesOf(script).toSorted()).toEqual(expected.toSorted());
});

it('has no name whose suffixes are out of order, or name no kind', () => {
  expect(files.filter((path) => /\.(isolated|alone|system|release|deep)\b/.test(stemOf(path)))).toEqual([]);
});

it('has no file that is named like a test, but runs in no suite', () => {
  const named = repositoryFiles(':!examples').filter((path) => /\.(tests?|specs?)\.[cm]?[jt]sx?$/.test(path));
  expect(named).toEqual(files);
});

it('keeps stored data, released surfaces, an upgrade, kills, copies and a sweep in the gate', () => {
  expect(files.filter((path) => kindOf(path) !== 'release').map(stemOf)).toEqual(
    expect.arrayContaining([
      ...files.filter((path) => path.startsWith('test/distribution/compatibility/')).map(stemOf),
      'test/distribution/upgrade/differential/differential',
      'test/distribution/upgrade/rolling/postgres',
      'test/e2e/cluster/failover',
      'test/e2e/standby/copies/processes',
      'test/e2e/standby/takeovers',
      'test/e2e/storage/durability-rounds',
      'test/raft/simulation/sweep',
    ]),
  );
});
