import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { Client } from 'pg';
import { beforeAll, inject } from 'vitest';
import type { EmbeddedPostgres } from '../../apps/cli/src/postgres/embedded-postgres.js';
import { fileCleanups } from './file-cleanups.js';
import { copyData, discardPostgres, startPostgres } from './run-postgres.js';
import { scratchDirectory } from './scratch.js';

type OwnServer = { readonly directory: string; starting?: Promise<EmbeddedPostgres> };

let own: OwnServer | null = null;
let sharedUrl: Promise<string> | undefined;

/** Gives the calling file a server of its own in place of the run's, to stop, to reconfigure, or to have no other sessions on. */
export function useOwnPostgres(): void {
  beforeAll(() => {
    fileCleanups.push(async () => {
      const starting = own?.starting;
      own = null;
      await starting?.then(discardPostgres, () => undefined);
    });
    own = { directory: join(scratchDirectory(), 'postgres') };
  });
}

/** The superuser's URL of the current file's server, which starts when a test first asks for it. */
export async function testPostgres(): Promise<{ readonly url: string }> {
  return own === null ? { url: await (sharedUrl ??= askRun('server')) } : started(own);
}

/** Starts an empty server, which the caller stops. */
export async function startNewPostgres(directory: string): Promise<EmbeddedPostgres> {
  await copyData(await askRun('template'), directory);
  return startPostgres(directory);
}

/** Makes a new, empty database, which is dropped after the test file. @returns its URL */
export async function createDatabase(): Promise<string> {
  const { url } = await testPostgres();
  const name = `test_${randomBytes(6).toString('hex')}`;
  await queryOnce(url, `CREATE DATABASE ${name}`);
  // This only frees space. Drops that run together share the checkpoint that each waits for, and the next file need not wait.
  if (own === null)
    fileCleanups.push(async () => void queryOnce(url, `DROP DATABASE ${name} WITH (FORCE)`).catch(() => undefined));
  return urlOfDatabase(url, name);
}

/** Stops the server and starts it again on the same data and port. */
export async function restartPostgres(): Promise<void> {
  const server = ownServer();
  const { port, stop } = await started(server);
  await stop();
  await (server.starting = startPostgres(server.directory, port));
}

/** Turns on `pg_stat_statements` on the file's own server. @returns a reader of its entries, sorted */
export async function trackStatements(): Promise<() => Promise<string[]>> {
  const { url } = await started(ownServer());
  await queryOnce(url, `ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements'`);
  await restartPostgres();
  await queryOnce(url, 'CREATE EXTENSION pg_stat_statements');
  const text = `SELECT query FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%' ORDER BY query`;
  return async () => (await queryOnce(url, text)).map(({ query }) => String(query));
}

export function urlOfDatabase(url: string, name: string): string {
  const changed = new URL(url);
  changed.pathname = `/${name}`;
  return changed.href;
}

/** Runs one statement on a connection of its own. */
export async function queryOnce(
  url: string,
  text: string,
  values: readonly unknown[] = [],
): Promise<Record<string, unknown>[]> {
  const client = new Client({ connectionString: url });
  // A server that ends takes the connection along; the query that waits says so itself.
  client.on('error', () => undefined);
  await client.connect();
  try {
    return (await client.query<Record<string, unknown>>(text, [...values])).rows;
  } finally {
    await client.end();
  }
}

/** Ends every session of a database, as an administrator would. */
export async function endSessions(databaseUrl: string): Promise<void> {
  const terminate = 'SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1';
  await queryOnce((await testPostgres()).url, terminate, [new URL(databaseUrl).pathname.slice(1)]);
}

/** Changes a setting for the server's new sessions while `story` runs. */
export async function withServerSetting(setting: string, value: string, story: () => Promise<void>): Promise<void> {
  const { url } = await started(ownServer());
  await queryOnce(url, `ALTER SYSTEM SET ${setting} = ${value}`);
  await queryOnce(url, 'SELECT pg_reload_conf()');
  try {
    await story();
  } finally {
    await queryOnce(url, `ALTER SYSTEM RESET ${setting}`);
    await queryOnce(url, 'SELECT pg_reload_conf()');
  }
}

function ownServer(): OwnServer {
  if (own === null) throw new Error('other test files share this server; call useOwnPostgres() at the top of the file');
  return own;
}

function started(server: OwnServer): Promise<EmbeddedPostgres> {
  return (server.starting ??= startNewPostgres(server.directory));
}

async function askRun(what: 'server' | 'template'): Promise<string> {
  const response = await fetch(inject('runPostgres') + what);
  if (!response.ok) throw new Error(`cannot start Postgres: ${await response.text()}`);
  return response.text();
}
