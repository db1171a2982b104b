// @module-tag posix
import { cpSync, existsSync, mkdtempSync, readFileSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { VERSION } from '@latchkey/node-service';
import { ROOT } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';

const COPIED = ['apps', 'libs', 'tools', 'nest-cli.json', 'package.json', 'package-lock.json', 'tsconfig.json'];
const EDITED = 'apps/server/src/run-node.ts';
const ANY_PORT = { LATCHKEY_CLIENT_PORT: '0' };

let checkout: PackageProject;

beforeAll(async () => {
  checkout = new PackageProject(mkdtempSync(join(tmpdir(), 'latchkey-checkout-')));
  for (const path of COPIED) cpSync(join(ROOT, path), join(checkout.path, path), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(checkout.path, 'node_modules'), 'junction');
  await checkout.run('nest', ['build']);
}, INSTALL_TIMEOUT_MS);

afterAll(() => checkout?.[Symbol.asyncDispose]());

async function read(url: string | undefined, path: string): Promise<string> {
  const response = await fetch(url + path);
  expect(response.status, path).toBe(200);
  return response.text();
}

const write = (url: string | undefined, value: string) =>
  expect
    .poll(async () => (await fetch(`${url}/v1/config/shop/a`, { method: 'PUT', body: `{"value":"${value}"}` })).ok)
    .toBe(true);

it('builds a node that parses files and serves its documentation and the dashboard', async () => {
  cpSync(join(ROOT, 'dist/server/bundle/ui'), join(checkout.path, 'dist/server/bundle/ui'), { recursive: true });
  const settings = { ...ANY_PORT, LATCHKEY_STORAGE: 'memory' };
  const node = checkout.start('node', ['dist/server/apps/server/src/main.js'], settings);
  const [, url] = await node.printed(/"url":"(.*?)"/);
  await write(url, 'built');
  expect(await read(url, '/v1/config/shop/-/export?format=yaml')).toContain('a: built');
  expect(await read(url, '/docs/swagger-ui.css')).toContain('.swagger-ui');
  expect(await read(url, '/ui/')).toContain('<script');
  expect(await node.stop()).toBe(0);
});

it('restarts the node with its data when a source changes', { timeout: INSTALL_TIMEOUT_MS }, async () => {
  const watch = checkout.start('nest', ['start', '--watch', '--no-shell', '--env-file', 'tools/dev.env'], ANY_PORT);
  const printed = async (pattern: RegExp) => {
    await expect.poll(() => watch.output, { timeout: INSTALL_TIMEOUT_MS / 2 }).toMatch(pattern);
    return pattern.exec(watch.output)?.[1];
  };
  await write(await printed(/"url":"(.*?)".*"started"/), 'kept');
  const source = readFileSync(join(checkout.path, EDITED), 'utf8');
  await checkout.write({ [EDITED]: source.replace("'started'", "'edited'") });
  expect(await read(await printed(/"url":"(.*?)".*"edited"/), '/v1/config/shop/a')).toContain('kept');
});

// Last, because it replaces what `nest build` has emitted.
it(
  'builds for the first `npx latchkey` with a notice, and never makes a package',
  { timeout: INSTALL_TIMEOUT_MS },
  async () => {
    const variables = { npm_config_cache: join(checkout.path, '.npm'), SKIP_DASHBOARD: '1' };
    const npx = () => checkout.run('npx', ['--no', '--', 'latchkey', '--version'], variables);
    expect(await npx()).toEqual({ stdout: `${VERSION}\n`, stderr: expect.stringContaining('Building dist/cli') });
    expect((await npx()).stderr).not.toContain('Building');
    expect(existsSync(join(checkout.path, 'dist/sdk-package'))).toBe(false);
  },
);
