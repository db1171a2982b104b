import { LogStoreError } from '@latchkey/replica';
import type { ClientBase } from 'pg';
import type { DataSource } from 'typeorm';

const BACKEND = 'SELECT pg_backend_pid() AS pid';
type Backend = { readonly pid: number };

/** Addresses that passed. Behind a pooler the check takes a second connection, so it runs once. */
const checked = new Set<string>();

/**
 * Refuses a pooler that shares server sessions between clients. The store depends on prepared statements and on session
 * settings, `synchronous_commit` among them.
 * @throws LogStoreError unsafe
 */
export async function refuseSharedSessions(url: string, client: ClientBase, dataSource: DataSource): Promise<void> {
  if (checked.has(url)) return;
  if (await sharesSessions(client, dataSource)) {
    throw new LogStoreError(
      'unsafe',
      'the database URL leads to a connection pooler in transaction or statement mode, such as pgbouncer, and a node ' +
        'needs its own sessions; connect to Postgres directly, or set pool_mode = session',
    );
  }
  checked.add(url);
}

async function sharesSessions(client: ClientBase, dataSource: DataSource): Promise<boolean> {
  const ownBackend = async (): Promise<number | undefined> => (await client.query<Backend>(BACKEND)).rows[0]?.pid;
  const first = await ownBackend();
  // Postgres announces the real process id at login; a pooler makes one up.
  if ('processID' in client && client.processID === first) return false;
  if ((await ownBackend()) !== first) return true;
  const [other] = await dataSource.query<Backend[]>(BACKEND);
  return other?.pid === first || (await ownBackend()) !== first;
}
