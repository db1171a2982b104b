import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chown, mkdir, mkdtemp, readdir, readFile, realpath, rename, rm } from 'node:fs/promises';
import { platform } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { codeOf } from '@latchkey/text';
import { syncDirectory, writeFileWhole } from '@latchkey/files';
import { identityOf } from '../processes/process-identity.js';
import { EmbeddedPostgresError, fileSystemFailure } from './embedded-postgres-error.js';
import { isReachableBy, type PostgresAccount } from './postgres-account.js';
import type { PostgresBinaries } from './postgres-binaries.js';
import { CLIENT_AUTHENTICATION, serverSettings, SUPERUSER } from './postgres-settings.js';

/** Holds the superuser's password, inside the data directory. */
const PASSWORD_FILE = 'latchkey.password';
const OWNER_ONLY = 0o600;
const OWNER_ONLY_DIRECTORY = 0o700;
const PASSWORD_BYTES = 24;
/** The first version whose initdb has `--no-instructions`. */
const FIRST_WITH_NO_INSTRUCTIONS = 14;
const UNFINISHED = '.initdb-';
const MAX_INITDB_OUTPUT_BYTES = 1024 * 1024;

/** The command line that runs a Postgres program on a data directory. */
export type DirectoryCommand = {
  readonly file: string;
  readonly parameters: readonly string[];
  readonly workingDirectory: string;
};

/** Passes the working directory to a program as file descriptor 3. */
const AS_DESCRIPTOR = { script: 'exec 3<. && cd / && exec "$@"', name: '/proc/self/fd/3' };

/**
 * Builds the command that runs `program` on `directory`. If the account cannot traverse a parent (as below /root), the directory is
 * passed as an open descriptor instead of a path. No permissions are changed.
 * @param parametersFor receives the path under which the program can reach the directory
 * @throws EmbeddedPostgresError permission
 */
export async function commandOn(
  directory: string,
  account: PostgresAccount | null,
  program: string,
  parametersFor: (name: string) => readonly string[],
): Promise<DirectoryCommand> {
  const path = await realpath(directory);
  if (await isReachableBy(path, account)) {
    return { file: program, parameters: parametersFor(path), workingDirectory: path };
  }
  if (platform() === 'linux') {
    const parameters = ['-c', AS_DESCRIPTOR.script, 'sh', program, ...parametersFor(AS_DESCRIPTOR.name)];
    return { file: '/bin/sh', parameters, workingDirectory: path };
  }
  const message = `the account that Postgres runs as (uid ${String(account?.uid)}) cannot reach ${path}`;
  throw new EmbeddedPostgresError('permission', message);
}

/**
 * Makes a new data directory, or checks the one that is there.
 * @returns the superuser's password
 * @throws EmbeddedPostgresError
 */
export async function prepareDataDirectory(
  directory: string,
  account: PostgresAccount | null,
  binaries: PostgresBinaries,
): Promise<{ readonly password: string; readonly isNew: boolean }> {
  const content = await readdir(directory).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return [];
    throw fileSystemFailure(error, directory);
  });
  if (content.length === 0) {
    return { password: await createDataDirectory(directory, account, binaries), isNew: true };
  }
  const version = await versionOfData(directory);
  const password = await readFile(join(directory, PASSWORD_FILE), 'utf8').catch(() => null);
  if (version === null || password === null) {
    const message = `${directory} is not empty, and is not a readable Latchkey data directory`;
    throw new EmbeddedPostgresError('notADataDirectory', message);
  }
  return { password: password.trim(), isNew: false };
}

/** @returns the major version of Postgres that wrote it; null when there is no data */
export async function versionOfData(directory: string): Promise<number | null> {
  const version = Number.parseInt(await readFile(join(directory, 'PG_VERSION'), 'utf8').catch(() => ''), 10);
  return Number.isNaN(version) ? null : version;
}

/** Writes the configuration files that Postgres reads at startup. */
export function writeSettings(directory: string, port: number, majorVersion: number): void {
  writeFileWhole(join(directory, 'postgresql.conf'), serverSettings(port, majorVersion), 0o644);
  writeFileWhole(join(directory, 'pg_hba.conf'), CLIENT_AUTHENTICATION, 0o644);
}

/**
 * initdb runs in a folder beside the final one, which is renamed when all is done and synced: a start that was killed,
 * or a machine that lost power, never leaves half a database.
 */
async function createDataDirectory(
  directory: string,
  account: PostgresAccount | null,
  binaries: PostgresBinaries,
): Promise<string> {
  const password = randomBytes(PASSWORD_BYTES).toString('hex');
  let unfinished: string | null = null;
  try {
    await mkdir(dirname(directory), { recursive: true });
    await removeUnfinished(directory);
    unfinished = await mkdtemp(`${directory}${UNFINISHED}${process.pid}-`);
    const made = join(unfinished, 'data');
    await mkdir(made, { mode: OWNER_ONLY_DIRECTORY });
    writeFileWhole(join(unfinished, 'password'), password, OWNER_ONLY);
    await giveTo(account, unfinished, made, join(unfinished, 'password'));
    await initdb(made, account, binaries);
    writeFileWhole(join(made, PASSWORD_FILE), `${password}\n`, OWNER_ONLY);
    await rename(made, directory);
    syncDirectory(dirname(directory));
    return password;
  } catch (error) {
    throw error instanceof EmbeddedPostgresError ? error : fileSystemFailure(error, directory);
  } finally {
    if (unfinished !== null) await rm(unfinished, { recursive: true, force: true });
  }
}

/** Runs initdb. The password file is addressed via the directory, because the account may be unable to traverse its parents. */
async function initdb(directory: string, account: PostgresAccount | null, binaries: PostgresBinaries): Promise<void> {
  const options = ['--encoding=UTF8', '--locale=C', '--auth=scram-sha-256', `--username=${SUPERUSER}`];
  // Makes Postgres report a corrupt page instead of returning it. This is the default from version 18.
  options.push('--data-checksums');
  if (binaries.majorVersion >= FIRST_WITH_NO_INSTRUCTIONS) options.push('--no-instructions');
  const { file, parameters, workingDirectory } = await commandOn(directory, account, binaries.initdb, (name) => [
    ...['-D', name, `--pwfile=${name}/../password`],
    ...options,
  ]);
  try {
    const environment = { cwd: workingDirectory, env: serverEnvironment(), ...account };
    await promisify(execFile)(file, parameters, { ...environment, maxBuffer: MAX_INITDB_OUTPUT_BYTES });
  } catch (error) {
    throw initdbFailure(error, directory);
  }
}

async function giveTo(account: PostgresAccount | null, ...paths: readonly string[]): Promise<void> {
  if (account === null) return;
  for (const path of paths) await chown(path, account.uid, account.gid);
}

function initdbFailure(error: unknown, directory: string): EmbeddedPostgresError {
  if (error instanceof EmbeddedPostgresError) return error;
  const output = error instanceof Error && 'stderr' in error ? String(error.stderr) : '';
  const reason = /could not look up effective user ID/.test(output)
    ? `user ${process.getuid?.()} has no entry in /etc/passwd, which Postgres requires`
    : (output.split('\n').find((line) => /error|FATAL/i.test(line)) ?? String(error).split('\n')[0]);
  const code = /No space left/.test(output)
    ? 'diskFull'
    : /Permission denied/.test(output)
      ? 'permission'
      : 'startFailed';
  return new EmbeddedPostgresError(code, `cannot create a database in ${dirname(dirname(directory))}: ${reason}`, {
    cause: error,
  });
}

/** Removes the temporary folders of interrupted initdb runs, except those whose process is still running. */
async function removeUnfinished(directory: string): Promise<void> {
  const prefix = `${basename(directory)}${UNFINISHED}`;
  for (const name of await readdir(dirname(directory))) {
    if (!name.startsWith(prefix)) continue;
    const pid = Number.parseInt(name.slice(prefix.length), 10);
    if (Number.isInteger(pid) && identityOf(pid) !== null) continue;
    await rm(join(dirname(directory), name), { recursive: true, force: true });
  }
}

/** A minimal environment, so that the user's PG… variables do not affect this server. */
export function serverEnvironment(): NodeJS.ProcessEnv {
  if (platform() === 'win32') return process.env;
  return { PATH: process.env['PATH'], LC_ALL: 'C' };
}
