import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { userEnvironment } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, type PackageProject } from '../../support/package-project.js';
import { emptyProject, INSTALL } from './installed-latchkey.js';

type RunNpm = (project: PackageProject, args: readonly string[]) => ReturnType<PackageProject['run']>;

/** The line that Node ships, and the latest. */
export const NPMS: readonly string[] = ['11.21.3', '12.2.3'];

/** Installs an npm for the enclosing `describe`. It comes first on the PATH, so its scripts use it too. */
export function useNpm(version: string): RunNpm {
  let home: PackageProject;
  const npm: RunNpm = (project, args) => {
    const folders = [join(home.path, 'node_modules/.bin'), userEnvironment('npm')['PATH']];
    return project.run('npm', args, { PATH: folders.join(delimiter) });
  };
  beforeAll(async () => {
    home = await emptyProject();
    await home.run('npm', [...INSTALL, `npm@${version}`]);
    expect((await npm(home, ['--version'])).stdout.trim()).toBe(version);
  }, INSTALL_TIMEOUT_MS);
  afterAll(() => home?.[Symbol.asyncDispose]());
  return npm;
}
