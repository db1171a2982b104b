import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { EmbeddedPostgresError } from './embedded-postgres-error.js';
import { findFreePort, isPortFree } from './free-port.js';
import { accountFor } from './postgres-account.js';
import { postgresBinaries } from './postgres-binaries.js';
import { prepareDataDirectory, versionOfData } from './postgres-data-directory.js';
import { type PostgresServer, type ServerFiles, startServer } from './postgres-server.js';
import { DATABASE, SUPERUSER } from './postgres-settings.js';
import { releaseDataDirectory } from './postmaster.js';

export type EmbeddedPostgresOptions = {
  /** Holds all files of this server. Created if it is missing; its parent must be writable. */
  readonly dataDirectory: string;
  /** The port on 127.0.0.1. If absent or 0, each start picks a free port. */
  readonly port?: number;
  /** Receives progress messages. */
  readonly log: (line: string) => void;
  /** Receives the notice that Postgres is being installed. Defaults to `log`. */
  readonly onInstall?: (line: string) => void;
};

export type EmbeddedPostgres = {
  /** With user and password. */
  readonly url: string;
  readonly port: number;
  readonly pid: number;
  /** Resolves when the server process has ended, for whatever reason. */
  readonly exited: Promise<void>;
  /** Fast shutdown: waits for no client. Resolves when the process is gone. May be called again. */
  readonly stop: () => Promise<void>;
};

/** Another process may take a free port before Postgres does, and processes of a killed server need a moment to end. */
const MAX_START_ATTEMPTS = 20;
const RETRY_DELAY_MS = 100;

/**
 * Starts a private Postgres server from the installed binaries, on a persistent data directory. It does not touch the system's own
 * server. See docs/internals/decisions/0006-embedded-postgres.md.
 * @throws EmbeddedPostgresError
 */
export async function startEmbeddedPostgres(options: EmbeddedPostgresOptions): Promise<EmbeddedPostgres> {
  const directory = resolve(options.dataDirectory);
  const account = await accountFor(directory);
  const dataVersion = await versionOfData(directory);
  const binaries = await postgresBinaries({ account, dataVersion, log: options.onInstall ?? options.log });
  const stopped = await releaseDataDirectory(directory);
  if (stopped !== null) options.log(`stopped Postgres ${stopped}, which an earlier run left on ${directory}`);
  const wantedPort = options.port ?? 0;
  if (wantedPort !== 0 && !(await isPortFree(wantedPort))) {
    throw new EmbeddedPostgresError('portInUse', `port ${wantedPort} is in use; Postgres needs it`);
  }
  const { password, isNew } = await prepareDataDirectory(directory, account, binaries);
  if (isNew) options.log(`created a database in ${directory}`);
  const { server, port } = await startOnPort({ directory, account, binaries }, wantedPort);
  const url = `postgres://${SUPERUSER}:${password}@127.0.0.1:${port}/${DATABASE}`;
  return { url, port, pid: server.pid, exited: server.exited, stop: server.stop };
}

async function startOnPort(
  files: ServerFiles,
  wantedPort: number,
): Promise<{ readonly server: PostgresServer; readonly port: number }> {
  for (let attempt = 1; ; attempt += 1) {
    const port = wantedPort === 0 ? await findFreePort() : wantedPort;
    const outcome = await startServer(files, port);
    if (!('error' in outcome)) return { server: outcome, port };
    const mayPass = outcome.mayPass || (outcome.error.code === 'portInUse' && wantedPort === 0);
    if (!mayPass || attempt === MAX_START_ATTEMPTS) throw outcome.error;
    await delay(RETRY_DELAY_MS);
  }
}
