import { readFile, realpath, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { writeFileWhole } from '@latchkey/files';
import { describeProcess } from '../processes/process-description.js';
import { identityOf, stateOf, stopProcess, type ProcessIdentity } from '../processes/process-identity.js';
import { EmbeddedPostgresError } from './embedded-postgres-error.js';

/** Which of our processes started the server; read by the next start. */
const OWNER_FILE = 'latchkey.owner';
const PID_FILE = 'postmaster.pid';
/** Lines of postmaster.pid that matter; see Postgres's pidfile.h. */
const PID_LINE = 0;
const DIRECTORY_LINE = 1;
const START_SECONDS_LINE = 2;
const STATUS_LINE = 7;
/** Allows for rounding: both postmaster.pid and the operating system round the start time. */
const START_TIME_SLACK_MS = 2_000;
const STOP_GRACE_MS = 15_000;

export type PostmasterState = {
  readonly pid: number;
  readonly directory: string;
  readonly startedAtMs: number;
  readonly isReady: boolean;
};

/** What postmaster.pid says. Null when there is none or it is being written. */
export async function postmasterState(directory: string): Promise<PostmasterState | null> {
  const text = await readFile(join(directory, PID_FILE), 'utf8').catch(() => null);
  const lines = text?.split('\n') ?? [];
  const pid = Number(lines[PID_LINE]);
  if (!Number.isInteger(pid) || pid <= 1) return null;
  return {
    pid,
    directory: lines[DIRECTORY_LINE]?.trim() ?? '',
    startedAtMs: Number.parseInt(lines[START_SECONDS_LINE] ?? '', 10) * 1_000,
    isReady: lines[STATUS_LINE]?.trim() === 'ready',
  };
}

export function recordOwner(directory: string): void {
  writeFileWhole(join(directory, OWNER_FILE), JSON.stringify(identityOf(process.pid)), 0o600);
}

/**
 * Frees the directory for a new server, by stopping a server whose parent CLI process has died.
 * @returns the pid of the server that was stopped, or null
 * @throws EmbeddedPostgresError dataDirectoryInUse when the owner lives, or the process cannot be identified
 */
export async function releaseDataDirectory(directory: string): Promise<number | null> {
  const state = await postmasterState(directory);
  const server = state === null ? null : identityOf(state.pid);
  if (state === null || server === null) return null;
  const role = await roleOf(state, directory);
  // A server that has just exited may have left processes behind, which Postgres finds through the file.
  if (stateOf(server) === 'ended') return null;
  if (role === 'unknown') {
    const advice = `if it is, stop it, and otherwise delete ${join(directory, PID_FILE)}`;
    const message = `cannot tell whether process ${server.pid} is the Postgres of ${directory}; ${advice}`;
    throw new EmbeddedPostgresError('dataDirectoryInUse', message);
  }
  if (role === 'stranger') {
    // An unrelated process has reused the old server's pid, as is common after a container restart. Postgres would refuse to start if
    // that process belongs to the same user, so remove the stale file.
    await unlink(join(directory, PID_FILE));
    return null;
  }
  const owner = await readOwner(directory);
  if (owner === null || stateOf(owner) !== 'ended') {
    const by = owner === null ? 'which Latchkey did not start' : `started by process ${owner.pid}`;
    throw new EmbeddedPostgresError('dataDirectoryInUse', `${directory} is in use by Postgres ${server.pid}, ${by}`);
  }
  if (!(await stopProcess(server, { first: 'SIGINT', graceMs: STOP_GRACE_MS, last: 'SIGQUIT' }))) {
    throw new EmbeddedPostgresError('dataDirectoryInUse', `Postgres ${server.pid} from a previous run did not stop`);
  }
  return server.pid;
}

/** Whether the process that has the file's pid now is the directory's server. */
async function roleOf(state: PostmasterState, directory: string): Promise<'server' | 'stranger' | 'unknown'> {
  const found = describeProcess(state.pid);
  if (found === null) return 'unknown';
  if (!/postgres|postmaster/i.test(found.name)) return 'stranger';
  const path = await realpath(directory);
  // A server's working directory is its data directory.
  if (found.workingDirectory !== null) return found.workingDirectory === path ? 'server' : 'stranger';
  if ([` -D ${path}`, ` -D "${path}"`].some((ending) => found.commandLine.endsWith(ending))) return 'server';
  if (found.startedAtMs > state.startedAtMs + START_TIME_SLACK_MS) return 'stranger';
  // The pid file may be part of a copy of another data directory, whose server is still running.
  const original = await realpath(state.directory).catch(() => path);
  return original !== path && (await postmasterState(original))?.pid === state.pid ? 'stranger' : 'unknown';
}

async function readOwner(directory: string): Promise<ProcessIdentity | null> {
  try {
    const value: unknown = JSON.parse(await readFile(join(directory, OWNER_FILE), 'utf8'));
    if (typeof value !== 'object' || value === null || !('pid' in value) || !('startTime' in value)) return null;
    return { pid: Number(value.pid), startTime: String(value.startTime) };
  } catch {
    return null;
  }
}
