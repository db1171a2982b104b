import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { access, chmod, constants, mkdir, realpath, rename, rm, symlink } from 'node:fs/promises';
import { homedir, platform } from 'node:os';
import { basename, delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { EmbeddedPostgresError, fileSystemFailure } from './embedded-postgres-error.js';
import type { PostgresAccount } from './postgres-account.js';

export type PostgresNeed = {
  /** The account that will run the server; null for the current user. */
  readonly account: PostgresAccount | null;
  /** The major version that wrote the data, and the only one that can read it. Null if there is no data yet. */
  readonly dataVersion: number | null;
  /** Receives a message if Postgres has to be installed first. */
  readonly log: (line: string) => void;
};

/** The version to install for a new data directory. */
const NEWEST_VERSION = 18;
/** Installers in order of preference; micromamba needs no Python. */
const TOOLS = ['micromamba', 'mamba', 'conda'];
/** Used when the server runs as another user, who cannot enter root's home directory. */
const SYSTEM_DIRECTORY = '/var/lib/latchkey';
const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

/** Installations in progress, by directory. Nodes that start together share one. */
const installing = new Map<string, Promise<void>>();

/**
 * A Postgres from conda-forge, installed when it is not there yet, once for all clusters of this user.
 * @returns its directory; null when there is no tool to install it with
 * @throws EmbeddedPostgresError noBinaries, permission, diskFull
 */
export async function condaPostgres(need: PostgresNeed, searchPath: string): Promise<string | null> {
  // Conda environments have another layout on Windows, so users there must install Postgres themselves.
  if (platform() === 'win32') return null;
  const parent = need.account === null ? join(cacheDirectory(), 'latchkey') : SYSTEM_DIRECTORY;
  const version = need.dataVersion ?? NEWEST_VERSION;
  const directory = join(parent, `postgres-${version}`);
  if (await isInstalled(directory)) return directory;
  const tool = await firstTool(searchPath);
  if (tool === null) return null;
  const running = installing.get(directory) ?? install(tool, parent, version, need.log);
  installing.set(directory, running);
  try {
    await running;
  } finally {
    installing.delete(directory);
  }
  return directory;
}

function cacheDirectory(): string {
  const wanted = process.env['XDG_CACHE_HOME'] ?? '';
  return wanted === '' ? join(homedir(), '.cache') : wanted;
}

/**
 * Installs under a unique name and then links the final name to it, because a conda environment cannot be moved. An interrupted install
 * is therefore never used, and concurrent installs both succeed.
 */
async function install(tool: string, parent: string, version: number, log: PostgresNeed['log']): Promise<void> {
  const directory = join(parent, `postgres-${version}`);
  const environment = `${directory}-${randomBytes(4).toString('hex')}`;
  log(`installing Postgres ${version} from conda-forge into ${directory}, once`);
  try {
    await mkdir(parent, { recursive: true });
    if (parent === SYSTEM_DIRECTORY) await chmod(parent, 0o755);
    await runWithOpenUmask([
      ...[tool, 'create', '--yes', '--prefix', environment],
      ...['--override-channels', '--channel', 'conda-forge', `postgresql=${version}`],
    ]);
    if (await isInstalled(directory)) {
      await rm(environment, { recursive: true });
      return;
    }
    await symlink(basename(environment), `${environment}.link`);
    await rename(`${environment}.link`, directory);
  } catch (error) {
    await rm(environment, { recursive: true, force: true });
    throw installFailure(error, tool, version, directory);
  }
}

/** Runs with umask 022, so that the server's account can read what root installs. */
async function runWithOpenUmask(command: readonly string[]): Promise<void> {
  await promisify(execFile)('/bin/sh', ['-c', 'umask 022 && exec "$@"', 'sh', ...command], {
    maxBuffer: MAX_OUTPUT_BYTES,
  });
}

function installFailure(error: unknown, tool: string, version: number, directory: string): EmbeddedPostgresError {
  if (!(error instanceof Error && 'stderr' in error)) return fileSystemFailure(error, directory);
  const said = String(error.stderr).trim().split('\n').at(-1)?.trim() ?? '';
  const message = `there is no Postgres ${version} on this machine, and ${tool} cannot install it: ${said}`;
  return new EmbeddedPostgresError('noBinaries', message, { cause: error });
}

async function isInstalled(directory: string): Promise<boolean> {
  return isExecutable(join(directory, 'bin', 'postgres'));
}

async function firstTool(searchPath: string): Promise<string | null> {
  const folders = searchPath.split(delimiter).filter((folder) => folder !== '');
  for (const name of TOOLS) {
    for (const folder of folders) {
      const tool = join(folder, name);
      if (await isExecutable(tool)) return realpath(tool);
    }
  }
  return null;
}

function isExecutable(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}
