import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { readSource, ROOT } from '../../repo/rules/source-files.js';
import { COMMITS } from '../releases.js';
import { emptyProject } from './installed-latchkey.js';
import { NPMS, useNpm } from './pinned-npm.js';

const FILES = ['package.json', 'package-lock.json', '.npmrc'];

// Each npm resolves peers in its own way, and `npm ci` refuses a lock file that differs from its result.
describe.each(NPMS)('npm $version', { tags: ['node20', 'node24', 'posix'] }, (pinned) => {
  const npm = useNpm(pinned);

  async function dryRun(read: (file: string) => string): Promise<string> {
    await using project = await emptyProject();
    await project.write(Object.fromEntries(FILES.map((file) => [file, read(file)])));
    return (await npm(project, ['ci', '--dry-run', '--ignore-scripts', '--prefer-offline'])).stdout;
  }

  it('accepts the lock file', async () => {
    expect(await dryRun(readSource)).toMatch(/added \d+ packages/);
  });

  if (pinned.version.startsWith('10.'))
    it('refuses that of 0.5.0, which lacked a peer', { tags: ['git'] }, async () => {
      const released = (file: string): string =>
        execFileSync('git', ['show', `${COMMITS['0.5.0']}:${file}`], { cwd: ROOT, encoding: 'utf8' });
      await expect(dryRun(released)).rejects.toThrow(/Missing: react@18\S+ from lock file/);
    });
});
