import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { constants } from 'node:fs';
import { type FileHandle, open, readFile, rename, stat } from 'node:fs/promises';
import { platform } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { EmbeddedPostgresError, fileSystemFailure } from './embedded-postgres-error.js';
import { watchOverOrphan } from './orphan-watch.js';
import type { PostgresAccount } from './postgres-account.js';
import type { PostgresBinaries } from './postgres-binaries.js';
import { commandOn, serverEnvironment, writeSettings } from './postgres-data-directory.js';
import { postmasterState, recordOwner } from './postmaster.js';
import { startFailure, type StartFailure } from './start-failure.js';

/** Long enough for crash recovery to replay max_wal_size of WAL. */
const START_TIMEOUT_MS = 120_000;
const POLL_MS = 10;
const STOP_GRACE_MS = 30_000;
const LOG_FILE = 'postgres.log';
const MAX_LOG_BYTES = 8 * 1024 * 1024;

/** What a server is started from. */
export type ServerFiles = {
  readonly directory: string;
  readonly account: PostgresAccount | null;
  readonly binaries: PostgresBinaries;
};

/** One running postmaster. */
export type PostgresServer = {
  readonly pid: number;
  /** Resolves when the process has ended, for whatever reason. */
  readonly exited: Promise<void>;
  readonly stop: () => Promise<void>;
};

/** Starts the server and waits until it takes connections. */
export async function startServer(files: ServerFiles, port: number): Promise<PostgresServer | StartFailure> {
  const { directory } = files;
  const logFile = join(directory, LOG_FILE);
  try {
    writeSettings(directory, port, files.binaries.majorVersion);
    recordOwner(directory);
  } catch (error) {
    throw fileSystemFailure(error, directory);
  }
  const logStart = await rotatedLogBytes(logFile);
  const stalePid = (await postmasterState(directory))?.pid;
  const child = await spawnServer(files, logFile);
  const pid = child.pid;
  if (pid === undefined) throw new EmbeddedPostgresError('noBinaries', `cannot run ${files.binaries.postgres}`);
  const exited = new Promise<void>((resolve) => {
    child.once('exit', () => resolve());
  });
  const endWatch = watchOverOrphan(pid, files.account);
  void exited.then(endWatch);
  const stop = () => stopServer(child, exited, files);
  if (await isReadyInTime(directory, child, stalePid)) {
    // The server must not keep this process alive. The caller ends it with `stop`.
    child.unref();
    return { pid, exited, stop };
  }
  await stop();
  const log = (await readFile(logFile)).subarray(logStart).toString('utf8');
  return startFailure(log, { directory, port, logFile });
}

/** Spawns the server in its own session, so that Ctrl-C reaches only the CLI, which stops it after its node. */
async function spawnServer({ directory, account, binaries }: ServerFiles, logFile: string): Promise<ChildProcess> {
  const command = await commandOn(directory, account, binaries.postgres, (name) => ['-D', name]);
  // The server writes directly to the file, so it can still log after this process has died.
  const log = await openLog(logFile, account);
  try {
    const child = spawn(command.file, command.parameters, {
      cwd: command.workingDirectory,
      detached: true,
      env: serverEnvironment(),
      stdio: ['ignore', log.fd, log.fd],
      ...account,
    });
    await new Promise<void>((resolve, reject) => {
      child.once('spawn', resolve);
      child.once('error', reject);
    });
    return child;
  } catch (error) {
    throw new EmbeddedPostgresError('noBinaries', `cannot run ${binaries.postgres}: ${String(error)}`, {
      cause: error,
    });
  } finally {
    await log.close();
  }
}

async function openLog(path: string, account: PostgresAccount | null): Promise<FileHandle> {
  const noFollow = platform() === 'win32' ? 0 : constants.O_NOFOLLOW;
  try {
    const log = await open(path, constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | noFollow, 0o600);
    if (account !== null) await log.chown(account.uid, account.gid);
    return log;
  } catch (error) {
    throw fileSystemFailure(error, path);
  }
}

async function isReadyInTime(directory: string, child: ChildProcess, stalePid: number | undefined): Promise<boolean> {
  const deadline = performance.now() + START_TIMEOUT_MS;
  while (hasNotEnded(child) && performance.now() < deadline) {
    const state = await postmasterState(directory);
    // On Windows our child is a launcher, so the server has another pid.
    const isOwn = state?.pid === child.pid || (platform() === 'win32' && state?.pid !== stalePid);
    if (state?.isReady === true && isOwn) return true;
    await delay(POLL_MS);
  }
  return false;
}

function hasNotEnded(child: ChildProcess): boolean {
  return child.exitCode === null && child.signalCode === null;
}

async function stopServer(
  child: ChildProcess,
  exited: Promise<void>,
  { binaries, directory }: ServerFiles,
): Promise<void> {
  if (!hasNotEnded(child)) return;
  const timeout = new AbortController();
  child.ref();
  if (platform() === 'win32') {
    await promisify(execFile)(binaries.pgCtl, ['stop', '-m', 'fast', '-D', directory]).catch(() => child.kill());
  } else {
    child.kill('SIGINT');
  }
  const late = delay(STOP_GRACE_MS, 'late', { signal: timeout.signal }).catch(() => 'ended');
  if ((await Promise.race([exited, late])) === 'late') {
    // An immediate shutdown also ends the server's children. The next start recovers committed data from the WAL.
    child.kill('SIGQUIT');
    await exited;
  }
  timeout.abort();
}

/** Rotates the log if it is too large, keeping one older file. @returns the offset at which new lines will begin */
async function rotatedLogBytes(logFile: string): Promise<number> {
  const size = await stat(logFile).then(
    (found) => found.size,
    () => 0,
  );
  if (size <= MAX_LOG_BYTES) return size;
  await rename(logFile, `${logFile}.1`);
  return 0;
}
