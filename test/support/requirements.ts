import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { EmbeddedPostgresError } from '../../apps/cli/src/postgres/embedded-postgres-error.js';
import { accountFor } from '../../apps/cli/src/postgres/postgres-account.js';
import { postgresBinaries } from '../../apps/cli/src/postgres/postgres-binaries.js';

declare module 'vitest' {
  interface ProvidedContext {
    hasPostgres: boolean;
  }
}

/** Programs that some test runs from the PATH. Each name is a tag. `.ci/run` must install them. */
const PROGRAMS = ['pgrep', 'pgbouncer', 'openssl', 'prlimit', 'script'];

/** A Vitest tag for something that a machine may lack. Its description is the reason shown for a skipped test. */
export type Requirement = { readonly name: string; readonly description: string; readonly skip?: true };

/** A test declares what it needs with `{ tags: ['postgres'] }`, and is skipped where that is missing. */
export async function checkRequirements(): Promise<Requirement[]> {
  return [
    requirement('postgres', 'needs the PostgreSQL server programs, version 13 or newer', await hasPostgres()),
    requirement('root', 'needs to run as root', process.getuid?.() === 0),
    requirement('linux', 'needs Linux', process.platform === 'linux'),
    ...PROGRAMS.map((name) => requirement(name, `needs ${name} on the PATH`, foldersWith(name).length > 0)),
  ];
}

function requirement(name: string, description: string, isMet: boolean): Requirement {
  return isMet ? { name, description } : { name, description, skip: true };
}

function foldersWith(program: string): string[] {
  return (process.env['PATH'] ?? '').split(delimiter).filter((folder) => existsSync(join(folder, program)));
}

async function hasPostgres(): Promise<boolean> {
  try {
    const need = { account: await accountFor('/'), dataVersion: null, log: () => undefined };
    // Given the whole PATH, it would find micromamba and start a download.
    await postgresBinaries(need, foldersWith('postgres').join(delimiter));
    return true;
  } catch (error) {
    if (error instanceof EmbeddedPostgresError) return false;
    throw error;
  }
}
