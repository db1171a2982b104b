// Follows docs/internals/releasing.md as the owner would, and then each published README as a new user would.
// @module-tag bash
// @module-tag posix
// @module-tag helm
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { codeBlocks, withoutCodeBlocks } from '../../repo/docs/documents.js';
import { parseBlock } from '../../repo/docs/examples/block.js';
import { open, printed, type Terminal } from '../../repo/docs/examples/page-shell.js';
import { readSource } from '../../repo/rules/source-files.js';
import { freePorts } from '../../support/launcher/free-ports.js';
import { ROOT, userEnvironment } from '../../support/package-install.js';
import { INSTALL_TIMEOUT_MS, PackageProject } from '../../support/package-project.js';
import { scratchDirectory } from '../../support/scratch.js';
import { LoopbackRegistry } from './loopback-registry.js';
import { repositoryOfWorkingTree } from './working-tree.js';

const { version } = JSON.parse(readSource('package.json'));
const NAMES = {
  NPM_PACKAGE: '@example/locks',
  NPM_SDK_PACKAGE: '@example/client',
  IMAGE: 'registry.example.com/owner/locks',
  CHARTS: 'registry.example.com/owner/charts',
  REPOSITORY_URL: 'https://example.com/owner/locks',
  SITE_URL: 'https://pages.example.com/locks',
};
const TARBALLS = { [NAMES.NPM_PACKAGE]: 'latchkey.tgz', [NAMES.NPM_SDK_PACKAGE]: 'latchkey-sdk.tgz' };
const SLOW = { timeout: INSTALL_TIMEOUT_MS };

let checkout: PackageProject;
let registry: LoopbackRegistry;
const built = (...path: string[]) => join(checkout.path, 'dist/release', ...path);

async function newProject(from: LoopbackRegistry) {
  const project = new PackageProject(scratchDirectory());
  await project.write({ 'package.json': '{}', '.npmrc': from.npmrc });
  return project;
}

const publish = (project: PackageProject, tarball: string, ...options: string[]) =>
  project.run(join(ROOT, '.ci/publish-package'), [tarball, ...options]);

async function reserveNames(on: LoopbackRegistry) {
  const checklist = codeBlocks({ path: '', text: readSource('docs/internals/releasing.md') }, /^sh$/);
  const script = checklist.find(({ text }) => text.includes('0.0.0'))?.text ?? '';
  const owner = await newProject(on);
  const npm = { npm_config_userconfig: join(owner.path, '.npmrc'), npm_config_registry: on.url };
  await owner.run('bash', ['-ec', script], { ...NAMES, ...npm });
  return owner;
}

beforeAll(async () => {
  [checkout, registry] = [await repositoryOfWorkingTree(), await LoopbackRegistry.start()];
  const certificates = { NODE_EXTRA_CA_CERTS: userEnvironment('npm')['NODE_EXTRA_CA_CERTS'] ?? '' };
  await checkout.run('.ci/build-release', [], { ...NAMES, ...certificates });
  await checkout.write({ 'dist/release/package.json': '{}', 'dist/release/.npmrc': registry.npmrc });
  for (const file of Object.values(TARBALLS)) await publish(new PackageProject(built()), built('packages', file));
}, 2 * INSTALL_TIMEOUT_MS);

afterAll(async () => {
  registry[Symbol.dispose]();
  await checkout[Symbol.asyncDispose]();
});

it('leaves the checkout as it is', async () => {
  expect((await checkout.run('git', ['status', '--short'])).stdout).toBe('');
});

describe('the owner', SLOW, () => {
  it('rehearses without publishing, and learns of a wrong name', async () => {
    using npm = await LoopbackRegistry.start();
    const owner = await reserveNames(npm);
    const check = (name: string, url: string) => owner.run(join(ROOT, '.ci/check-npm-name'), [name, url]);
    for (const [name, file] of Object.entries(TARBALLS)) {
      await check(name, NAMES.REPOSITORY_URL);
      await publish(owner, built('packages', file), '--dry-run');
      expect(Object.keys(npm.packages.get(name)?.versions ?? {})).toEqual(['0.0.0']);
    }
    await expect(check('@example/lokcs', NAMES.REPOSITORY_URL)).rejects.toThrow('Cannot read the package');
    await expect(check(NAMES.NPM_PACKAGE, 'https://example.com/other')).rejects.toThrow('may not be yours');
  });

  it('publishes by hand after a refusal, and then repeats the job', async () => {
    using npm = await LoopbackRegistry.start();
    const [owner, tarball] = [await reserveNames(npm), built('packages/latchkey-sdk.tgz')];
    npm.refuses = true;
    await expect(publish(owner, tarball)).rejects.toThrow('See "If npm refuses"');
    const [install = ''] = /(?<=^npm )install .*/m.exec(readmeOf(NAMES.NPM_SDK_PACKAGE)) ?? [];
    await expect(owner.run('npm', install.split(' '))).rejects.toThrow('No matching version');

    npm.refuses = false;
    await owner.run('npm', ['publish', tarball, '--access', 'public']);
    npm.refuses = true;
    expect((await publish(owner, tarball)).stdout).toContain('already published from this tarball');

    await owner.run(join(ROOT, '.ci/rename-package'), [tarball, NAMES.NPM_SDK_PACKAGE, 'https://example.com', 'b.tgz']);
    await expect(publish(owner, 'b.tgz')).rejects.toThrow('already published from another tarball');
  });
});

const manifestOf = (name: string) => registry.packages.get(name)?.versions[version];
const readmeOf = (name: string) => manifestOf(name)?.readme ?? '';

it.each(Object.keys(TARBALLS))('a new user needs only the README of %s', SLOW, async (name) => {
  const project = await newProject(registry);
  const [port] = await freePorts(6);
  const text = readmeOf(name)
    .replace(/latchkey up$/m, `$& --storage embedded --client-port 7301 --peer-port ${port + 3}`)
    .replace(/\b730([123])\b/g, (_, node) => String(port + Number(node) - 1));
  const variables = {
    ...userEnvironment('npm'),
    npm_config_offline: 'false',
    LATCHKEY_ENDPOINTS: `http://127.0.0.1:${port}`,
  };
  const blocks = codeBlocks({ path: name, text }, /./).map(parseBlock);
  const terminals = new Map<string | undefined, Terminal>();
  const shows = (terminal: string | undefined, pattern: RegExp) =>
    vi.waitFor(() => expect(terminals.get(terminal)?.output()).toMatch(pattern), { timeout: 120_000, interval: 100 });

  for (const { language, text: code, file, terminal } of blocks) {
    if (language === 'text') await shows(terminal, printed(code));
    if (language === 'js') await project.write({ [file ?? 'lock.mjs']: code });
    if (language === 'text' || file !== undefined) continue;
    const shell = open(language === 'js' ? 'node lock.mjs' : code, project.path, variables);
    terminals.set(terminal, shell);
    if (terminal === undefined) expect(await shell.exitCode, shell.output()).toBe(0);
    if (terminal === 'cluster') await shows(terminal, /Ctrl-C/);
  }
  expect(blocks.map(({ language }) => language)).toContain('text');
  await project.run('node', ['--input-type=module', '-e', "import '@latchkey/sdk/testing'; import 'latchkey/sdk'"]);
});

function exists(link: string, page: string) {
  const [path = ''] = link.split('#');
  if (path.startsWith(NAMES.SITE_URL))
    return existsSync(built('site', path.slice(NAMES.SITE_URL.length).replace(/\/$/, '/index.html')));
  if (path.startsWith(NAMES.REPOSITORY_URL))
    return existsSync(join(ROOT, path.replace(new RegExp(`^.*?/(blob|raw)/v${version}/`), '')));
  return /^\w+:/.test(path) || existsSync(join(dirname(page), path));
}

const linksIn = (text: string) =>
  withoutCodeBlocks(text)
    .replace(/`[^`\n]*`/g, '')
    .match(/(?<=\]\()[^)\s]+/g) ?? [];

it.each(Object.entries(TARBALLS))('%s describes itself, and has no dead link', async (name, file) => {
  const folder = scratchDirectory();
  await checkout.run('tar', ['-xzf', built('packages', file), '-C', folder, '--strip-components=1']);
  const pages = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.md'));
  const dead = pages.flatMap((page) =>
    linksIn(readFileSync(join(folder, page), 'utf8')).filter((link) => !exists(link, join(folder, page))),
  );
  expect(dead).toEqual([]);
  expect(linksIn(readmeOf(name))).toContain(`${NAMES.SITE_URL}/start/tutorial.html`);
  expect(linksIn(readmeOf(name)).filter((link) => !link.startsWith('https://'))).toEqual([]);

  expect(manifestOf(name)?.homepage).toBe(`${NAMES.SITE_URL}/`);
  expect(manifestOf(name)?.repository).toEqual({
    type: 'git',
    url: `git+${NAMES.REPOSITORY_URL}.git`,
    ...(name === NAMES.NPM_SDK_PACKAGE && { directory: 'apps/sdk' }),
  });
  const { metadata } = JSON.parse(readFileSync(join(folder, 'dist/sbom.cdx.json'), 'utf8'));
  expect(metadata.component.purl).toBe(`pkg:npm/${name.replace('@', '%40')}@${version}`);
});

it('gives the site the real names, and the files that its commands fetch', () => {
  const page = (path: string) => readFileSync(built('site', path), 'utf8').replace(/<[^>]*>/g, '');
  expect(page('start/install.html')).toContain(`npm install latchkey@npm:${NAMES.NPM_PACKAGE}@${version}`);
  const commands = page('operate/one-postgres.html') + page('guide/python.html');
  const fetched = commands.match(/(?<=O https:\/\/pages\.example\.com\/locks\/)\S+?\.(yaml|py)/g) ?? [];
  expect(fetched).toHaveLength(3);
  expect(fetched.filter((path) => !existsSync(built('site', path)))).toEqual([]);
  expect(page('deploy/one-postgres/compose.yaml')).toContain(`${NAMES.IMAGE}:${version}`);
});

it('gives the chart the published image', async () => {
  const chart = built('chart', `latchkey-${version}.tgz`);
  const { stdout } = await checkout.run('helm', [
    'template',
    'latchkey',
    chart,
    '--set',
    'tls.enabled=false,storage.type=embedded',
  ]);
  expect(stdout).toContain(`image: "${NAMES.IMAGE}:${version}"`);
});
