// @module-tag bash
import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';
import { readSource } from '../../repo/rules/source-files.js';
import { packedTarballs } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS } from '../../support/package-project.js';
import { scratchDirectory } from '../../support/scratch.js';
import { emptyProject } from './installed-latchkey.js';

const NPM = { npm_config_prefer_offline: 'true', npm_config_audit: 'false', npm_config_fund: 'false' };

it(
  'installs a copy of a project that followed install.md, without the checkout',
  { timeout: INSTALL_TIMEOUT_MS },
  async () => {
    const checkout = scratchDirectory();
    mkdirSync(join(checkout, 'dist/packages'), { recursive: true });
    for (const tarball of Object.values(await packedTarballs()))
      cpSync(tarball, join(checkout, 'dist/packages', basename(tarball)));
    const [, commands = ''] =
      /```sh.*\n([^`]*\/dist\/packages\/[^`]*)```/.exec(readSource('docs/start/install.md')) ?? [];

    await using copy = await emptyProject();
    {
      await using project = await emptyProject();
      await project.run('bash', ['-ec', commands.replaceAll('/path/to/latchkey', checkout)], NPM);
      cpSync(project.path, copy.path, { recursive: true, filter: (path) => basename(path) !== 'node_modules' });
    }
    rmSync(join(checkout, 'dist'), { recursive: true });

    await copy.run('npm', ['ci'], NPM);
    expect((await copy.run('node_modules/.bin/latchkey', ['--version'])).stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
    expect((await copy.run('node', ['-p', `typeof require('@latchkey/sdk').connect`])).stdout).toBe('function\n');
  },
);
