import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { fileCleanups } from '../../../support/file-cleanups.js';
import type { ManagedDatabase } from '../../../support/managed-postgres.js';
import { queryOnce, urlOfDatabase } from '../../../support/postgres.js';
import { runPostgresTool } from '../../../support/replicated-postgres.js';
import { scratchDirectory } from '../../../support/scratch.js';

export async function dump({ adminUrl }: ManagedDatabase): Promise<string> {
  const path = join(scratchDirectory(), 'dump');
  await runPostgresTool('pg_dump', '--format=custom', '--no-sync', '--schema=latchkey', '-f', path, adminUrl);
  return path;
}

/** Rejects if any statement of the restore fails. */
export function restore({ adminUrl }: ManagedDatabase, path: string, ...flags: readonly string[]): Promise<void> {
  return runPostgresTool('pg_restore', '-d', adminUrl, ...flags, path);
}

export async function emptyTables({ adminUrl }: ManagedDatabase): Promise<void> {
  const names = `SELECT string_agg('latchkey.' || tablename, ', ') AS names FROM pg_tables WHERE schemaname = 'latchkey'`;
  await queryOnce(adminUrl, `TRUNCATE ${String((await queryOnce(adminUrl, names))[0]?.['names'])}`);
}

/** Another database with the same roles. A clone needs the original to have no sessions. */
export async function sibling(original: ManagedDatabase, kind: 'empty' | 'clone'): Promise<ManagedDatabase> {
  const name = `copy_${randomBytes(6).toString('hex')}`;
  const template = kind === 'clone' ? new URL(original.url).pathname.slice(1) : 'template0';
  await queryOnce(urlOfDatabase(original.adminUrl, 'postgres'), `CREATE DATABASE ${name} TEMPLATE ${template}`);
  const server = urlOfDatabase(original.superuserUrl, 'postgres');
  fileCleanups.push(async () => void queryOnce(server, `DROP DATABASE ${name} WITH (FORCE)`).catch(() => undefined));
  const at = (login: keyof ManagedDatabase): string => urlOfDatabase(original[login], name);
  return { url: at('url'), adminUrl: at('adminUrl'), superuserUrl: at('superuserUrl') };
}
