import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { lock } from 'proper-lockfile';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** One file per set of dependencies, naming the temporary folder where it is installed. */
const INSTALLS = join(ROOT, 'dist/package-installs');

export type Dependencies = Readonly<Record<string, string>>;
type Manifest = { readonly dependencies: Dependencies; readonly devDependencies: Dependencies };

/** The named packages at the versions that the checkout uses. */
export function checkoutVersions(...names: readonly string[]): Dependencies {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  return Object.fromEntries(
    Object.entries({ ...dependencies, ...devDependencies }).filter(([name]) => names.includes(name)),
  );
}

/** A Nest application's dependencies and tools. Add to these rather than use a set of your own, which is another install. */
export const DEFAULT_DEPENDENCIES: Dependencies = {
  ...checkoutVersions('@nestjs/common', '@nestjs/core', '@nestjs/platform-express', 'reflect-metadata', 'rxjs'),
  ...checkoutVersions('@nestjs/config', '@nestjs/terminus', '@nestjs/testing', '@nestjs/typeorm'),
  ...checkoutVersions('class-transformer', 'class-validator', 'pg', 'typeorm'),
  ...checkoutVersions('@openfeature/flagd-core', '@openfeature/server-sdk'),
  ...checkoutVersions('@opentelemetry/api', '@opentelemetry/context-async-hooks', '@opentelemetry/sdk-trace'),
  ...checkoutVersions('@types/node', 'typescript', 'vitest'),
  '@arethetypeswrong/cli': '0.18.5',
  esbuild: '0.28.2',
  jest: '30.5.2',
  publint: '0.3.25',
  'ts-jest': '29.4.15',
};

/** The environment without what `npm run` and Vitest add to it, so that nothing resolves to the checkout. */
export function userEnvironment(program: string): NodeJS.ProcessEnv {
  const added =
    /^(npm_(package|lifecycle|command|config_(local_prefix|call|package|allow_scripts))|INIT_CWD$|VITEST|LATCHKEY_|NODE_(ENV|PATH)$|FORCE_COLOR$)/;
  const path = (process.env['PATH'] ?? '').split(delimiter).filter((folder) => !folder.includes('node_modules'));
  const inherited = Object.entries(process.env).filter(([name]) => !added.test(name));
  // vitest.config.ts keeps these from every other program.
  const certificates = program === 'npm' ? { NODE_EXTRA_CA_CERTS: process.env['NPM_EXTRA_CA_CERTS'] } : {};
  return { ...Object.fromEntries(inherited), ...certificates, PATH: path.join(delimiter), NO_COLOR: '1' };
}

/** Builds dist/sdk-package, unless it is up to date. */
export async function buildSdkPackage(): Promise<void> {
  await exclusively('pack', () => run(process.execPath, ['tools/pack-sdk.mjs'], ROOT));
}

/** The paths of the two tarballs. They are packed again only when a source file has changed. */
export function packedTarballs(): Promise<Record<'latchkey' | '@latchkey/sdk', string>> {
  return exclusively('pack', async () => {
    const [latchkey = '', sdk = ''] = (await run(process.execPath, ['tools/pack.mjs'], ROOT))
      .trim()
      .split('\n')
      .toSorted();
    return { latchkey, '@latchkey/sdk': sdk };
  });
}

/** A folder outside the checkout with the tarballs and `dependencies` installed. It is kept for later test files and runs. */
export async function sharedInstall(dependencies = DEFAULT_DEPENDENCIES): Promise<string> {
  const tarballs = await packedTarballs();
  const key = hashOf(JSON.stringify(dependencies));
  return exclusively(key, async () => {
    const known = await readFile(join(INSTALLS, key), 'utf8').catch(() => '');
    const folder = existsSync(known) ? known : await mkdtemp(join(tmpdir(), 'latchkey-install-'));
    await writeFile(join(INSTALLS, key), folder);
    const wanted = { ...dependencies };
    for (const file of await readdir(folder)) if (file.endsWith('.tgz')) await rm(join(folder, file));
    for (const [name, tarball] of Object.entries(tarballs)) {
      // npm notices a changed tarball only by its name.
      const file = `${hashOf(await readFile(tarball))}-${basename(tarball)}`;
      await copyFile(tarball, join(folder, file));
      wanted[name] = `file:${file}`;
    }
    await installIfChanged(folder, JSON.stringify({ private: true, dependencies: wanted }));
    return folder;
  });
}

async function installIfChanged(folder: string, manifest: string): Promise<void> {
  const stamp = join(folder, 'node_modules/.installed');
  if ((await readFile(stamp, 'utf8').catch(() => '')) === manifest) return;
  await writeFile(join(folder, 'package.json'), manifest);
  await run('npm', ['install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'], folder);
  await writeFile(stamp, manifest);
}

/** Test files run in parallel processes. */
async function exclusively<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
  await mkdir(INSTALLS, { recursive: true });
  const release = await lock(join(INSTALLS, name), {
    realpath: false,
    stale: 30_000,
    retries: { retries: 1_200, minTimeout: 500, factor: 1 },
  });
  try {
    return await work();
  } finally {
    await release();
  }
}

async function run(program: string, args: readonly string[], cwd: string): Promise<string> {
  return (await promisify(execFile)(program, args, { cwd, env: userEnvironment(program) })).stdout;
}

const hashOf = (content: string | Buffer): string => createHash('sha256').update(content).digest('hex').slice(0, 12);
