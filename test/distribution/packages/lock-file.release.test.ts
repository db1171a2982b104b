import { describe, expect, it } from 'vitest';
import { readSource } from '../../repo/rules/source-files.js';
import { emptyProject } from './installed-latchkey.js';
import { NPMS, useNpm } from './pinned-npm.js';

const FILES = ['package.json', 'package-lock.json', '.npmrc'];

// Each npm resolves peers in its own way, and `npm ci` refuses a lock file that differs from its result.
describe.each(NPMS)('npm %s', { tags: ['posix'] }, (version) => {
  const npm = useNpm(version);

  it('accepts the lock file', async () => {
    await using project = await emptyProject();
    await project.write(Object.fromEntries(FILES.map((file) => [file, readSource(file)])));
    const { stdout } = await npm(project, ['ci', '--dry-run', '--ignore-scripts', '--prefer-offline']);
    expect(stdout).toMatch(/added \d+ packages/);
  });
});
