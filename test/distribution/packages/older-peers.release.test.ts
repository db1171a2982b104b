import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DEFAULT_DEPENDENCIES } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';

const FILES = {
  'otel.mjs': `import { instrument } from '@latchkey/sdk/otel'; instrument();`,
  'core.cjs': `console.log(typeof require('@latchkey/sdk').connect, typeof require('latchkey/sdk').connect);`,
  'flags.cjs': `console.log(typeof require('@latchkey/sdk/openfeature').LatchkeyProvider);`,
  'flags.mjs': `import { LatchkeyProvider } from 'latchkey/sdk/openfeature'; console.log(typeof LatchkeyProvider);`,
};

it.each([
  { evaluator: '1.1.0', sdk: '1.17.0', output: /Error: .* needs @openfeature\/flagd-core 4, but 1\.1\.0 is installed/ },
  { evaluator: '4.0.0', sdk: '1.6.2', output: /Error: .* needs @openfeature\/server-sdk 1\.17 or later/ },
  { evaluator: '4.0.0', sdk: '1.17.0', output: /^function\n$/ },
])(
  'installs beside flagd-core $evaluator and server-sdk $sdk, and checks them only for the provider',
  async ({ evaluator, sdk, output }) => {
    const dependencies = {
      '@openfeature/flagd-core': evaluator,
      '@openfeature/server-sdk': sdk,
      '@opentelemetry/api': '1.0.0-rc.3',
      esbuild: DEFAULT_DEPENDENCIES['esbuild'] ?? '',
    };
    await using project = await PackageProject.create({ files: FILES, dependencies });
    await using empty = new PackageProject(await mkdtemp(join(tmpdir(), 'latchkey-bundle-')));
    expect((await project.run('node', ['core.cjs'])).stdout).toBe('function function\n');
    await expect(project.run('node', ['otel.mjs'])).rejects.toThrow('needs @opentelemetry/api 1.9 or later');

    const bundle = join(empty.path, 'bundle.cjs');
    await project.run('esbuild', ['flags.mjs', '--bundle', '--platform=node', `--outfile=${bundle}`]);
    for (const file of ['flags.cjs', 'flags.mjs', bundle]) {
      const { stdout, stderr } = await project.run('node', [file]).catch((error) => error);
      expect(stdout + stderr, file).toMatch(output);
    }
  },
  INSTALL_TIMEOUT_MS,
);
