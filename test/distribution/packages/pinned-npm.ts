import { mkdirSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { userEnvironment } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, type PackageProject } from '../../support/package-project.js';
import { emptyProject, INSTALL } from './installed-latchkey.js';

type PinnedNpm = { readonly version: string; readonly node: string };
type RunNpm = (project: PackageProject, args: readonly string[]) => ReturnType<PackageProject['run']>;

/** Node 20 and 22 ship npm 10, and Node 24 ships npm 11. npm 12 does not run on Node 20. */
export const NPMS: readonly PinnedNpm[] = [
  { version: '10.9.11', node: 'node20' },
  { version: '11.19.1', node: 'node24' },
  { version: '12.2.3', node: 'node24' },
];

/** Installs an npm for the enclosing `describe`. It comes first on the PATH with its Node, so its scripts use both too. */
export function useNpm({ version, node }: PinnedNpm): RunNpm {
  let home: PackageProject;
  const npm: RunNpm = (project, args) => {
    const folders = [join(home.path, 'bin'), join(home.path, 'node_modules/.bin'), userEnvironment('npm')['PATH']];
    return project.run('npm', args, { PATH: folders.join(delimiter) });
  };
  beforeAll(async () => {
    home = await emptyProject();
    await home.run('npm', [...INSTALL, `npm@${version}`]);
    mkdirSync(join(home.path, 'bin'));
    symlinkSync((await home.run(node, ['-p', 'process.execPath'])).stdout.trim(), join(home.path, 'bin/node'));
    expect((await npm(home, ['--version'])).stdout.trim()).toBe(version);
  }, INSTALL_TIMEOUT_MS);
  afterAll(() => home?.[Symbol.asyncDispose]());
  return npm;
}
