// Each documented way to install Latchkey, with each npm, through to a granted lock.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { readSource } from '../../repo/rules/source-files.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { INSTALL_TIMEOUT_MS, type PackageProject } from '../../support/package-project.js';
import { emptyProject, expectWorking, INSTALL, installedFiles, up } from './installed-latchkey.js';
import { NPMS, useNpm } from './pinned-npm.js';
import { repositoryOfWorkingTree } from './working-tree.js';

const SDK_CLIENT = `
  import { createRequire } from 'node:module';
  import { connect } from 'latchkey/sdk';
  import { createTestCluster } from 'latchkey/sdk/testing';

  const client = await connect({ endpoints: process.env.LATCHKEY_ENDPOINTS.split(',') });
  const { fencingToken } = await client.lock('job').acquire();
  const required = createRequire(import.meta.url)('latchkey/sdk');
  console.log(String(fencingToken > 0), typeof createTestCluster, String(required.connect === connect));
  await client.close();
`;

describe.each(NPMS)('npm %s', { tags: ['git', 'posix'], timeout: 2 * INSTALL_TIMEOUT_MS }, (version) => {
  const npm = useNpm(version);

  it('installs a fresh checkout that grants a lock, and packs tarballs that install and work', async () => {
    await using checkout = await repositoryOfWorkingTree();
    expect((await npm(checkout, ['run', 'pack', '--prefer-offline'])).stderr).toContain('Installing');
    await expectLockInCheckout(checkout);

    await using project = await emptyProject();
    const folder = join(checkout.path, 'dist/packages');
    const tarballs = readdirSync(folder).filter((file) => file.endsWith('.tgz'));
    await npm(project, [...INSTALL, ...tarballs.map((file) => join(folder, file))]);
    await expectInstalled(project, SDK_CLIENT.replaceAll('latchkey/sdk', '@latchkey/sdk'));
  });

  it("builds the package from a git URL with the manual's command, and it works as the tarball does", async () => {
    const [, flags] = /^npm install (.*)git\+file:/m.exec(readSource('docs/start/install.md')) ?? [];
    expect(flags).toBeDefined();
    await using repository = await repositoryOfWorkingTree();
    await using project = await emptyProject();
    await npm(project, [...INSTALL, ...(flags?.match(/\S+/g) ?? []), `git+${pathToFileURL(repository.path).href}`]);
    await expectInstalled(project, SDK_CLIENT);
  });
});

async function expectLockInCheckout(checkout: PackageProject): Promise<void> {
  const [port, peerPort] = await freePorts(2);
  const layout = ['--nodes=1', '--storage=embedded', `--client-port=${port}`, `--peer-port=${peerPort}`];
  await checkout.start('npm', ['start', '--', '--stop-with-stdin', ...layout]).printed(/Dashboard: /);
  const lock = ['apps/cli/bin/latchkey.mjs', 'lock', 'job', '--', 'printenv', 'LATCHKEY_FENCING_TOKEN'];
  expect((await checkout.run('node', lock, { LATCHKEY_ENDPOINTS: `http://127.0.0.1:${port}` })).stdout).toMatch(
    /^\d+\n$/,
  );
}

async function expectInstalled(project: PackageProject, client: string): Promise<void> {
  expect(installedFiles(project)).toContain('dist/types/apps/server/src/package/server.d.ts');
  const cluster = await up(project, ['--storage', 'embedded']);
  await expectWorking(project, cluster);
  await project.write({ 'client.mjs': client });
  expect((await project.run('node', ['client.mjs'], cluster)).stdout).toBe('true function true\n');
}
