import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';

/** `npm test` runs the quick tests, the gate also the system tests, and `test:release` the rest. */
export type Kind = 'quick' | 'system' | 'release';

/** No test in these folders is quick. */
const SYSTEM_FOLDERS = ['test/contracts/', 'test/distribution/', 'test/e2e/', 'test/repo/'];

export function kindOf(path: string): Kind {
  if (path.endsWith('.release.test.ts')) return 'release';
  const isSystem = path.endsWith('.system.test.ts') || SYSTEM_FOLDERS.some((folder) => path.startsWith(folder));
  return isSystem ? 'system' : 'quick';
}

/** An `isolated` file gets a process of its own. An `alone` file does too, and no other file runs meanwhile. */
export const MODES = ['shared', 'isolated', 'alone'] as const;

export function modeOf(path: string): (typeof MODES)[number] {
  return MODES.find((mode) => path.includes(`.${mode}.`)) ?? 'shared';
}

/** The path without the suffixes that say how the file runs. */
export function stemOf(path: string): string {
  return path.replace(/(\.isolated|\.alone)?(\.system|\.release)?\.test\.ts$/, '');
}

export function findTestFiles(root: string): string[] {
  return ['apps', 'libs', 'test', 'tools']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path)),
    )
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => path.replaceAll(sep, '/'));
}
