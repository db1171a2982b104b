import { execFile, spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as Sdk from '@latchkey/sdk';
import type { TestProject } from 'vitest/node';
import { COMMITS, isPrevious, seriesOf, VERSIONS } from '../releases.js';

const REPOSITORY = fileURLToPath(new URL('../../..', import.meta.url));
const CACHE = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'latchkey');

export type Release = Readonly<Record<'version' | 'commit' | 'variable' | 'root' | 'server' | 'cli' | 'sdk', string>>;

const isBuilt = (version: string, kind: string | undefined): boolean => kind !== 'system' || isPrevious({ version });

function releaseOf([version, commit]: readonly [string, string]): Release {
  // Names a built checkout to use in place of the cache.
  const variable = `RELEASED_BUILD_${seriesOf(version).replace('.', '_')}`;
  const path = (file: string): string => {
    // Otherwise the test would pass wherever an earlier run has left that build in the cache.
    if (!isBuilt(version, process.env['TEST_KIND']))
      throw new Error(`the gate does not build ${version}; use a *.release.test.ts`);
    return resolve(process.env[variable] || join(CACHE, `release-${commit.slice(0, 12)}`), file);
  };
  return {
    version,
    commit,
    variable,
    get root() {
      return path('.');
    },
    get server() {
      return path('dist/server/bundle/main.js');
    },
    get cli() {
      return path('dist/cli/apps/cli/src/main.js');
    },
    get sdk() {
      return path('dist/sdk/apps/sdk/src/index.js');
    },
  };
}

function named(version: string | undefined): Release {
  const release = RELEASES.find((each) => each.version === version);
  if (release === undefined) throw new Error(`${version} is not in the list of releases`);
  return release;
}

/** Entry points of the released builds. They exist before any test in this folder starts. */
export const RELEASES: readonly Release[] = Object.entries(COMMITS).map(releaseOf);
export const PREVIOUS_RELEASE = named(VERSIONS.at(-1));
/** Only release tests may run these. */
export const OLDER_RELEASES: readonly Release[] = RELEASES.slice(0, -1);
export const RELEASE_0_1 = named('0.1.0');
export const RELEASE_0_2 = named('0.2.0');
export const RELEASE_0_3 = named('0.3.0');
export const RELEASE_0_4 = named('0.4.0');
export const RELEASE_0_5 = named('0.5.0');
export const RELEASE_0_6 = named('0.6.0');
export const RELEASE_0_7 = named('0.7.0');
export const RELEASE_0_9 = named('0.9.0');

/** Typed as the current SDK: call only what the release had. */
export function importReleasedSdk({ sdk }: Release = RELEASE_0_1): Promise<typeof Sdk> {
  return import(pathToFileURL(sdk).href);
}

/** Vitest's global setup: builds each released commit with its own lock file, unless that build is cached. */
export async function setup({ config }: TestProject): Promise<void> {
  const builds = RELEASES.filter(({ version }) => isBuilt(version, config.env['TEST_KIND'])).map(build);
  // If one fails, the others must still get to remove their drafts.
  await Promise.allSettled(builds);
  await Promise.all(builds);
}

async function build({ commit, variable, root, server, cli, sdk }: Release): Promise<void> {
  const missing = [server, cli, sdk].find((entry) => !existsSync(entry));
  if (missing === undefined) return;
  if (process.env[variable]) throw new Error(`${variable} must name a built checkout, but ${missing} is missing`);
  if (spawnSync('git', ['cat-file', '-e', commit], { cwd: REPOSITORY }).status !== 0) {
    throw new Error(`commit ${commit} is not in this clone; run git fetch --unshallow, or set ${variable}`);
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
