import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as Sdk from '@latchkey/sdk';

/** Release 0.1.0. */
const RELEASED_COMMIT = 'a288f5fbb789a509956c949930317fcbe879098c';
const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
const EXISTING_BUILD = process.env['RELEASED_BUILD'] ?? '';
const CACHE = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'latchkey');
const ROOT = resolve(EXISTING_BUILD || join(CACHE, `release-${RELEASED_COMMIT.slice(0, 12)}`));

/** Entry points of the released build. They exist before any test in this folder starts. */
export const RELEASED = {
  server: join(ROOT, 'dist/server/bundle/main.js'),
  cli: join(ROOT, 'dist/cli/apps/cli/src/main.js'),
  sdk: join(ROOT, 'dist/sdk/apps/sdk/src/index.js'),
} as const;

/** Typed as the current SDK: call only what the release had. */
export function importReleasedSdk(): Promise<typeof Sdk> {
  return import(pathToFileURL(RELEASED.sdk).href);
}

/** Vitest's global setup: builds the released commit with its own lock file, unless that build is cached. */
export function setup(): void {
  const missing = Object.values(RELEASED).find((entry) => !existsSync(entry));
  if (missing === undefined) return;
  if (EXISTING_BUILD !== '') throw new Error(`RELEASED_BUILD must name a built checkout, but ${missing} is missing`);
  if (spawnSync('git', ['cat-file', '-e', RELEASED_COMMIT], { cwd: REPOSITORY }).status !== 0) {
    throw new Error(`commit ${RELEASED_COMMIT} is not in this clone; run git fetch --unshallow, or set RELEASED_BUILD`);
  }
  console.log(`Building the released commit in ${ROOT}`);
  mkdirSync(dirname(ROOT), { recursive: true });
  // Renamed when complete, so that an interrupted build is never taken for a cached one.
  const draft = mkdtempSync(`${ROOT}.partial-`);
  try {
    run(draft, 'git', ['clone', '--shared', '--no-checkout', REPOSITORY, '.']);
    run(draft, 'git', ['checkout', '--detach', RELEASED_COMMIT]);
    run(draft, 'npm', ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline']);
    run(draft, process.execPath, ['tools/build.mjs', 'server', 'cli', 'sdk']);
    rmSync(ROOT, { recursive: true, force: true });
    renameSync(draft, ROOT);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

function run(cwd: string, command: string, args: readonly string[]): void {
  const { status, stdout, stderr, error } = spawnSync(command, args, { cwd, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} failed:\n${stdout}${stderr}`, { cause: error });
}
