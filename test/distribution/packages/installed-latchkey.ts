// Starts and checks the package `latchkey` in a project that has installed it.
import { mkdtempSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import { VERSION } from '@latchkey/node-service';
import { freePorts } from '../../support/launcher/free-ports.js';
import { PackageProject } from '../../support/package-project.js';

const NODES = 3;
export const INSTALL: readonly string[] = ['install', '--prefer-offline', '--no-audit', '--no-fund'];

export type Cluster = { readonly LATCHKEY_ENDPOINTS: string };

export async function expectWorking(project: PackageProject, cluster: Cluster): Promise<void> {
  expect((await project.run('latchkey', ['--version'])).stdout).toBe(`${VERSION}\n`);
  for (const url of cluster.LATCHKEY_ENDPOINTS.split(','))
    expect(await (await fetch(`${url}/v1/status`)).json()).toMatchObject({ version: VERSION });

  const watch = project.start('latchkey', ['config', 'watch', 'shop', '--from-revision', '1'], cluster);
  const locked = await project.run(
    'latchkey',
    ['lock', 'job', '--', 'sh', '-c', 'echo $LATCHKEY_FENCING_TOKEN'],
    cluster,
  );
  expect(locked).toEqual({ stdout: expect.stringMatching(/^\d+\n$/), stderr: '' });
  await project.run('latchkey', ['config', 'set', 'shop/open', 'true'], cluster);
  await watch.printed(/set open true/);
  await watch.stop();
}

export async function up(project: PackageProject, flags: readonly string[], nodes = NODES): Promise<Cluster> {
  const [port] = await freePorts(2 * nodes);
  const layout = [`--nodes=${nodes}`, `--client-port=${port}`, `--peer-port=${port + nodes}`];
  await project
    .start('latchkey', ['up', '--stop-with-stdin', ...layout, ...flags])
    .printed(new RegExp(`Dashboard: http://127.0.0.1:${port}/ui/`));
  return {
    LATCHKEY_ENDPOINTS: Array.from({ length: nodes }, (_, node) => `http://127.0.0.1:${port + node}`).join(','),
  };
}

export async function emptyProject(): Promise<PackageProject> {
  const project = new PackageProject(mkdtempSync(join(tmpdir(), 'latchkey-project-')));
  await project.write({ 'package.json': '{ "private": true }' });
  return project;
}

export function installedFiles(project: PackageProject): string[] {
  const folder = join(project.path, 'node_modules/latchkey/');
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(folder.length))
    .filter((file) => !file.startsWith('node_modules/'))
    .toSorted();
}
