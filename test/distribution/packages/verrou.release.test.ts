// @module-tag posix
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { ServerCluster } from '../../support/server-cluster.js';

const copy = 'examples/verrou';

it("the example adapter passes verrou's published tests of a store", { timeout: INSTALL_TIMEOUT_MS }, async () => {
  const manifest = JSON.parse(readFileSync(join(ROOT, copy, 'package.json'), 'utf8'));
  const dependencies = { ...manifest.dependencies, ...manifest.devDependencies };
  await using project = await PackageProject.create({ copy, dependencies });
  await project.run('tsc');
  await using cluster = await ServerCluster.start({ storage: 'embedded' });
  const env = { LATCHKEY_ENDPOINTS: cluster.endpoints.join(), NO_COLOR: '1' };
  expect((await project.run('node', ['dist/suite.js'], env)).stdout).toContain('25 passed (25)');
});
