// @module-tag posix
// The first step of `npm start` and `npm test`, with the real npm on a small project whose packages are local tarballs.
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { NPMS, useNpm } from '../../distribution/packages/pinned-npm.js';
import type { Variables } from '../../support/launcher/program.js';
import { PackageProject } from '../../support/package-project.js';
import { readSource, ROOT } from './source-files.js';

type Manifest = { readonly engines: { readonly node: string }; readonly scripts: Readonly<Record<string, string>> };

const { engines, scripts } = JSON.parse(readSource('package.json')) as Manifest;
const project = new PackageProject(mkdtempSync(join(tmpdir(), 'latchkey first run-')));
const pathOf = (file: string): string => join(project.path, file);
const OFFLINE = { npm_config_offline: 'true' };

const manifestWith = (version: string): string =>
  JSON.stringify({
    engines,
    scripts: { start: 'node tools/install.cjs' },
    devDependencies: { tool: `file:tool-${version}.tgz` },
    optionalDependencies: { native: 'file:native-1.0.0.tgz' },
  });
const npm = (...args: string[]) => project.run('npm', args, OFFLINE);
const install = (variables: Variables = {}) => project.run('node', ['tools/install.cjs'], { ...OFFLINE, ...variables });
const notice = async (variables?: Variables): Promise<string | undefined> =>
  /^Installing the dependencies, because (.*?):/m.exec((await install(variables)).stderr)?.[1];

beforeAll(async () => {
  for (const file of ['install.cjs', 'dependencies.mjs', 'checkout-lock.mjs', 'build-cache.mjs', '../.npmrc'])
    cpSync(join(ROOT, 'tools', file), pathOf(`tools/${file}`));
  await project.write({
    'a/package.json': JSON.stringify({ name: 'tool', version: '1.0.0' }),
    'b/package.json': JSON.stringify({ name: 'tool', version: '2.0.0' }),
    'c/package.json': JSON.stringify({ name: 'native', version: '1.0.0', os: [process.platform], cpu: [process.arch] }),
    'plugin/package.json': JSON.stringify({ name: 'plugin', version: '1.0.0' }),
    'package.json': manifestWith('1.0.0'),
    'tsconfig.json': '{}',
  });
  await npm('pack', './a', './b', './c', './plugin');
  await npm('install');
});
afterAll(() => project[Symbol.asyncDispose]());

it.each(['start', 'test', 'demo', 'pack'])('is the first step of the script %s', (name) => {
  expect(scripts[name]).toMatch(/^node tools\/install\.cjs && /);
});

it("takes the user's own install, and says nothing", async () => {
  expect(await install()).toEqual({ stdout: '', stderr: '' });
});

it('installs once for two terminals, also in production', async () => {
  rmSync(pathOf('node_modules'), { recursive: true });
  const production = { NODE_ENV: 'production', npm_config_omit: 'dev' };
  const notices = await Promise.all([notice(production), notice(production)]);
  expect(notices.filter(Boolean)).toEqual(['they are missing']);
  expect(existsSync(pathOf('node_modules/tool'))).toBe(true);
});

it.each(['tool', 'native', '.package-lock.json'])('completes an install that lacks %s', async (name) => {
  rmSync(pathOf(`node_modules/${name}`), { recursive: true });
  expect(await notice()).toContain('missing');
  expect(await notice()).toBeUndefined();
});

it('is not held up by a process that was killed during an install', async () => {
  const script = `import('./tools/checkout-lock.mjs').then(({ exclusively }) =>
    exclusively('node_modules', () => process.kill(process.pid, 'SIGKILL')))`;
  await project.start('node', ['-e', script]).ended;
  expect(await install()).toEqual({ stdout: '', stderr: '' });
});

it.each([
  ['./plugin', 'plugin'],
  ['./plugin-1.0.0.tgz', 'plugin'],
  ['./b', 'tool'],
])('keeps %s after npm install --no-save, and names it when an install must remove it', async (source, name) => {
  await npm('install', '--no-save', source);
  expect(await install()).toEqual({ stdout: '', stderr: '' });
  expect(existsSync(pathOf(`node_modules/${name}/package.json`))).toBe(true);

  rmSync(pathOf('node_modules/native'), { recursive: true });
  expect((await install()).stderr).toContain(`That removes what the lock file does not name: ${name}\n`);
  expect(existsSync(pathOf(source))).toBe(true);
});

it('never installs through a link', async () => {
  renameSync(pathOf('node_modules'), pathOf('shared'));
  symlinkSync('shared', pathOf('node_modules'));
  await project.write({ 'shared/notes.txt': 'mine' });
  expect(await install()).toEqual({ stdout: '', stderr: '' });

  rmSync(pathOf('shared/tool'), { recursive: true });
  const before = readdirSync(pathOf('shared'), { recursive: true });
  expect((await install()).stderr).toMatch(/^Using .* although some are missing: node_modules is a link to shared\./);
  expect(readdirSync(pathOf('shared'), { recursive: true })).toEqual(before);

  rmSync(pathOf('shared'), { recursive: true });
  await expect(install()).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('is a link to shared') });
  rmSync(pathOf('node_modules'));
  expect(await notice()).toBe('they are missing');
});

it('leaves the packages of a project alone that has the checkout as a workspace', async () => {
  await using host = new PackageProject(mkdtempSync(join(tmpdir(), 'latchkey-host-')));
  cpSync(project.path, join(host.path, 'checkout'), {
    recursive: true,
    filter: (path) => !path.endsWith('node_modules'),
  });
  await host.write({ 'package.json': JSON.stringify({ workspaces: ['checkout'] }) });
  await host.run('npm', ['install'], OFFLINE);
  await host.write({ 'node_modules/tool/notes.txt': 'mine' });
  await host.run('node', ['checkout/tools/install.cjs'], OFFLINE);
  expect(existsSync(join(host.path, 'node_modules/tool/notes.txt'))).toBe(true);
});

it('needs no write in a checkout that is installed and built', { tags: ['unshare'] }, async () => {
  const build = (folder: string): string =>
    `node -e "import('./tools/build-cache.mjs').then(({ buildIfStale }) => buildIfStale('${folder}', () => {}))"`;
  const readOnly = (script: string) =>
    project.run('unshare', ['--mount', 'sh', '-ec', `mount --bind -o ro "$PWD" "$PWD"; cd "$PWD"; ${script}`]);
  await project.run('sh', ['-c', build('dist/built')]);
  expect(await readOnly(`node tools/install.cjs; ${build('dist/built')}`)).toEqual({ stdout: '', stderr: '' });
  await expect(readOnly(build('dist/other'))).rejects.toMatchObject({
    stderr: expect.stringMatching(/^Cannot build dist\/other, .* is read-only\n$/),
  });

  rmSync(pathOf('node_modules/native'), { recursive: true });
  expect((await readOnly('node tools/install.cjs')).stderr).toMatch(/^Using .* is read-only\n$/);
  await install();
});

describe.each(NPMS)('with npm %s', (version) => {
  const pinnedNpm = useNpm(version);

  it("installs although the user's settings have allow-scripts, and follows the others", async () => {
    await project.write({ 'user.npmrc': `allow-scripts=esbuild\noffline=true\nlogs-dir=${pathOf('logs')}\n` });
    onTestFinished(() => rmSync(pathOf('logs'), { recursive: true }));
    rmSync(pathOf('node_modules'), { recursive: true });
    await pinnedNpm(project, ['start', '--userconfig', pathOf('user.npmrc')]);
    expect(existsSync(pathOf('node_modules/tool'))).toBe(true);
    // Those of both npms.
    expect(readdirSync(pathOf('logs'))).toHaveLength(2);
  });
});

it('follows a changed lock file, and ends with one message while that cannot be installed', async () => {
  const record = readFileSync(pathOf('node_modules/.package-lock.json'), 'utf8');
  await project.write({ 'package.json': manifestWith('2.0.0') });
  await npm('install', '--package-lock-only');
  // Some versions of npm rewrite it in that command, and a `git pull` does not.
  await project.write({ 'node_modules/.package-lock.json': record });
  expect(await notice()).toBe('package-lock.json has changed');
  expect(readFileSync(pathOf('node_modules/tool/package.json'), 'utf8')).toContain('2.0.0');

  for (const file of ['node_modules', 'tool-2.0.0.tgz']) rmSync(pathOf(file), { recursive: true });
  await expect(install({ npm_config_cache: pathOf('empty-cache') })).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(
      /\nCould not install the dependencies: `npm ci` failed. Its output above says why\n$/,
    ),
  });
});

it('refuses a Node below `engines` before it installs', async () => {
  const next = Number.parseInt(process.versions.node, 10) + 1;
  await project.write({ 'package.json': JSON.stringify({ engines: { node: `>=${next}` } }) });
  await expect(install()).rejects.toMatchObject({
    code: 1,
    stderr: `Latchkey needs Node ${next} or newer, but this is ${process.version}\n`,
  });
});
