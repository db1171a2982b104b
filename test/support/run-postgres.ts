import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { appendFile, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { TestProject } from 'vitest/node';
import { type EmbeddedPostgres, startEmbeddedPostgres } from '../../apps/cli/src/postgres/embedded-postgres.js';

declare module 'vitest' {
  interface ProvidedContext {
    /** Below this URL, `template` gives the path of the data that `initdb` made, and `server` the URL of the shared server. */
    runPostgres: string;
  }
}

/** For the clusters of all workers together. */
const SHARED_SETTINGS = 'max_connections = 300\nshared_buffers = 128MB\n';

/** Vitest's global setup. It owns the Postgres that all workers share, and starts it when the first of them asks. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const directory = await mkdtemp(join(tmpdir(), 'latchkey-run-'));
  let template: Promise<string> | undefined;
  let server: Promise<EmbeddedPostgres> | undefined;
  const provide = async (isTemplate: boolean): Promise<string> => {
    const path = await (template ??= initialize(join(directory, 'template')));
    return isTemplate ? path : (await (server ??= startShared(path, join(directory, 'shared')))).url;
  };
  // The server's URL holds its password, which other users of the machine must not get.
  const secret = `/${randomUUID()}/`;
  const listener = createServer(({ url = '' }, response) => {
    response.setHeader('connection', 'close');
    if (!url.startsWith(secret)) return void response.writeHead(404).end();
    provide(url.endsWith('template')).then(
      (text) => response.end(text),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  project.provide('runPostgres', `http://127.0.0.1:${(listener.address() as AddressInfo).port}${secret}`);
  return async () => {
    await server?.then(discardPostgres, () => undefined);
    listener.close();
    await rm(directory, { recursive: true, force: true });
  };
}

/** A run that is killed leaves no server, since it ends with its owner. */
export function startPostgres(dataDirectory: string, port = 0): Promise<EmbeddedPostgres> {
  return startEmbeddedPostgres({ dataDirectory, port, log: () => undefined });
}

/** Immediate shutdown, for data that is not read again. */
export async function discardPostgres({ pid, exited }: EmbeddedPostgres): Promise<void> {
  process.kill(pid, 'SIGQUIT');
  await exited;
}

/** Saves an `initdb`, which takes seconds. */
export async function copyData(template: string, directory: string): Promise<void> {
  await mkdir(dirname(directory), { recursive: true });
  if (process.platform === 'win32') await initialize(directory);
  // `cp` keeps the owner, which is another user when the tests run as root.
  else await promisify(execFile)('cp', ['-a', template, directory]);
}

async function initialize(directory: string): Promise<string> {
  await (await startPostgres(directory)).stop();
  return directory;
}

async function startShared(template: string, directory: string): Promise<EmbeddedPostgres> {
  await copyData(template, directory);
  await appendFile(join(directory, 'postgresql.auto.conf'), SHARED_SETTINGS);
  const server = await startPostgres(directory);
  // Roles belong to the whole server. The first store would create this one, which would make the order of the files matter.
  const { Client } = await import('pg');
  const client = new Client({ connectionString: server.url });
  await client.connect();
  await client.query('CREATE ROLE latchkey_reader NOLOGIN');
  await client.end();
  return server;
}
