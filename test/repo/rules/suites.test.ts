import { execFileSync } from 'node:child_process';
import { relative, sep } from 'node:path';
import { expect, it } from 'vitest';
import { readSource, ROOT, typescriptFiles } from './source-files.js';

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

const isTest = (path: string): boolean => /\.test\.tsx?$/.test(path);
const narrowed = typescriptFiles().filter((path) => /from '[./\w]*(support|\.)\/gate\.js'/.test(readSource(path)));
const gate = (readSource('.ci/run').match(/(?<=^npm (run )?)test\S*$/gm) ?? []).flatMap(filesOf);

it('runs every test file whole exactly once, in .ci/run or in test:release, except those that need Kubernetes', () => {
  const files = typescriptFiles().filter(
    (path) => isTest(path) && !/^(examples|test\/release\/kubernetes)\//.test(path),
  );
  const whole = [...gate.filter((path) => !narrowed.includes(path)), ...filesOf('test:release')];
  expect(whole.toSorted()).toEqual(files.toSorted());
});

it('lets no helper leave cases out of the gate, because test:release would not know which files to run', () => {
  // That one only chooses what to build.
  expect(narrowed.filter((path) => !isTest(path))).toEqual(['test/distribution/upgrade/released-build.ts']);
});

it('keeps stored data, released surfaces, an upgrade, kills, a sweep and some mutants in the gate', () => {
  const kept = [
    ...typescriptFiles().filter((path) => isTest(path) && path.startsWith('test/distribution/compatibility/')),
    'test/distribution/upgrade/rolling/since-0-4.test.ts',
    'test/e2e/cluster/failover.test.ts',
    'test/e2e/storage/durability-rounds.test.ts',
    'test/raft/simulation/sweep.system.test.ts',
    'test/raft/mutation/sample.system.test.ts',
  ];
  expect(kept.filter((path) => !gate.includes(path))).toEqual([]);
});
