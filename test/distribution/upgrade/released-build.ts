import { execFile, spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as Sdk from '@latchkey/sdk';
import { COMMITS } from '../releases.js';

const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
const CACHE = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'latchkey');

const [version = '', commit = ''] = Object.entries(COMMITS).at(-1) ?? [];
const root = resolve(process.env['RELEASED_BUILD'] || join(CACHE, `release-${commit.slice(0, 12)}`));

/** The previous release, the only one whose programs are tested. Its build exists before any test in this folder starts. */
export const RELEASE = {
  version,
  root,
  server: join(root, 'dist/server/bundle/main.js'),
  cli: join(root, 'dist/cli/apps/cli/src/main.js'),
  sdk: join(root, 'dist/sdk/apps/sdk/src/index.js'),
} as const;

/** @param path below the root of the release's checkout */
export function importReleased<Module>(path: string): Promise<Module> {
  return import(pathToFileURL(resolve(root, path)).href);
}

/** Typed as the current SDK: call only what the release had. */
export const importReleasedSdk = (): Promise<typeof Sdk> => importReleased(RELEASE.sdk);

/** Vitest's global setup: builds the released commit with its own lock file, unless that build is cached. */
export async function setup(): Promise<void> {
  const missing = [RELEASE.server, RELEASE.cli, RELEASE.sdk].find((entry) => !existsSync(entry));
  if (missing === undefined) return;
  if (process.env['RELEASED_BUILD'])
    throw new Error(`RELEASED_BUILD must name a built checkout, but ${missing} is missing`);
  if (spawnSync('git', ['cat-file', '-e', commit], { cwd: REPOSITORY }).status !== 0) {
    throw new Error(`commit ${commit} is not in this clone; run git fetch --unshallow, or set RELEASED_BUILD`);
  }
  console.log(`Building the released commit in ${root}`);
  mkdirSync(dirname(root), { recursive: true });
  // Renamed when complete, so that an interrupted build is never taken for a cached one.
  const draft = mkdtempSync(`${root}.partial-`);
  try {
    await run(draft, 'git', ['clone', '--shared', '--no-checkout', REPOSITORY, '.']);
    await run(draft, 'git', ['checkout', '--detach', commit]);
    await install(draft);
    await run(draft, process.execPath, ['tools/build.mjs', 'server', 'cli', 'sdk']);
    rmSync(root, { recursive: true, force: true });
    renameSync(draft, root);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

/**
 * Installs what the release's lock file names. Nearly all of that is in this checkout too, so npm starts from hard links to it,
 * and replaces or removes only the packages that differ.
 */
async function install(checkout: string): Promise<void> {
  const [from, to] = [join(REPOSITORY, 'node_modules'), join(checkout, 'node_modules')];
  // The other hidden entries are caches, and npm's index of the folder. Tools write to those in place.
  const entries = readdirSync(from).filter((name) => name === '.bin' || !name.startsWith('.'));
  mkdirSync(to);
  try {
    await run(from, 'cp', ['-al', ...entries, to]);
    copyFileSync(join(from, '.package-lock.json'), join(to, '.package-lock.json'));
  } catch {
    // The cache is on another file system, or `cp` cannot link. npm then unpacks everything.
    rmSync(to, { recursive: true });
  }
  await run(checkout, 'npm', [
    'install',
    '--no-save',
    '--include=dev',
    '--ignore-scripts',
    '--prefer-offline',
    '--no-audit',
  ]);
}

function run(cwd: string, command: string, args: readonly string[]): Promise<void> {
  return new Promise((succeed, fail) => {
    // No test opens the dashboard of a release. npm exports a user's `allow-scripts` to its scripts, and refuses it there.
    const env = { ...process.env, SKIP_DASHBOARD: '1', npm_config_allow_scripts: undefined };
    execFile(command, args, { cwd, env }, (error, stdout) => {
      if (error === null) succeed();
      else fail(new Error(error.message + stdout, { cause: error }));
    });
  });
}
