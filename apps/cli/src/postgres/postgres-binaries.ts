import { execFile } from 'node:child_process';
import { readdir, realpath } from 'node:fs/promises';
import { platform } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { condaPostgres, type PostgresNeed } from './conda-postgres.js';
import { EmbeddedPostgresError } from './embedded-postgres-error.js';
import { isReachableBy, type PostgresAccount } from './postgres-account.js';

/** The paths and version of one Postgres installation. */
export type PostgresBinaries = {
  readonly initdb: string;
  readonly postgres: string;
  readonly pgCtl: string;
  readonly majorVersion: number;
};

/** The oldest version that the log store accepts (`server-check.ts`). */
const OLDEST_VERSION = 13;
const SUFFIX = platform() === 'win32' ? '.exe' : '';

/** A folder in which a package system keeps servers of several versions side by side. */
type VersionsFolder = { readonly parent: string; readonly name: RegExp; readonly programs: string };

const VERSIONS_FOLDERS: readonly VersionsFolder[] = [
  // Debian, Ubuntu
  { parent: '/usr/lib/postgresql', name: /^\d+$/, programs: 'bin' },
  // Fedora and Red Hat, from the packages of the PostgreSQL project
  { parent: '/usr', name: /^pgsql-\d+$/, programs: 'bin' },
  // Homebrew on Apple's and on Intel's processors
  { parent: '/opt/homebrew/opt', name: /^postgresql@\d+$/, programs: 'bin' },
  { parent: '/usr/local/opt', name: /^postgresql@\d+$/, programs: 'bin' },
  { parent: '/Applications/Postgres.app/Contents/Versions', name: /^\d+$/, programs: 'bin' },
  { parent: 'C:\\Program Files\\PostgreSQL', name: /^\d+$/, programs: 'bin' },
];

/**
 * Finds the Postgres binaries: the first on the PATH, else the newest system package, else those of conda-forge, which it installs if
 * needed. Decision 6 explains why Latchkey ships none.
 * @throws EmbeddedPostgresError noBinaries, otherVersion
 */
export async function postgresBinaries(
  need: PostgresNeed,
  searchPath = process.env['PATH'] ?? '',
  folders = VERSIONS_FOLDERS,
): Promise<PostgresBinaries> {
  const { dataVersion, account } = need;
  if (dataVersion !== null && dataVersion < OLDEST_VERSION) {
    const message = `the data was written by Postgres ${dataVersion}; Latchkey needs ${OLDEST_VERSION} or newer`;
    throw new EmbeddedPostgresError('otherVersion', message);
  }
  const onPath = searchPath.split(delimiter).filter((folder) => folder !== '');
  const elsewhere = (await installedIn(folders, account)).toSorted((a, b) => b.majorVersion - a.majorVersion);
  const installed = [...(await runnable(onPath, account)), ...elsewhere];
  const found = installed.find(({ majorVersion }) => majorVersion === (dataVersion ?? majorVersion));
  if (found !== undefined) return found;
  const directory = await condaPostgres(need, searchPath);
  const [own] = directory === null ? [] : await runnable([join(directory, 'bin')], account);
  if (own === undefined) throw nothingFound(dataVersion);
  return own;
}

/** Whether Postgres is available for a new data directory without a download. */
export async function hasPostgresPrograms(account: PostgresAccount | null): Promise<boolean> {
  // With an empty search path there is no tool to install with, so this finds only an earlier installation.
  const conda = await condaPostgres({ account, dataVersion: null, log: () => undefined }, '');
  const onPath = (process.env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  const found = await runnable(conda === null ? onPath : [...onPath, join(conda, 'bin')], account);
  return found.length > 0 || (await installedIn(VERSIONS_FOLDERS, account)).length > 0;
}

async function installedIn(
  folders: readonly VersionsFolder[],
  account: PostgresAccount | null,
): Promise<readonly PostgresBinaries[]> {
  const programs = await Promise.all(
    folders.map(async (folder) => {
      const names = await readdir(folder.parent).catch(() => []);
      return names.filter((name) => folder.name.test(name)).map((name) => join(folder.parent, name, folder.programs));
    }),
  );
  return runnable(programs.flat(), account);
}

/** Returns the installations in `folders` that have a supported version and that the account can run. */
async function runnable(
  folders: readonly string[],
  account: PostgresAccount | null,
): Promise<readonly PostgresBinaries[]> {
  const found = await Promise.all(folders.map((folder) => binariesIn(folder, account)));
  return found.filter((binaries) => binaries !== null);
}

async function binariesIn(folder: string, account: PostgresAccount | null): Promise<PostgresBinaries | null> {
  try {
    // Resolves symbolic links, because the other programs are beside the real file.
    const postgres = await realpath(join(folder, `postgres${SUFFIX}`));
    const initdb = await realpath(join(dirname(postgres), `initdb${SUFFIX}`));
    if (!(await isReachableBy(postgres, account))) return null;
    const { stdout } = await promisify(execFile)(postgres, ['--version']);
    const majorVersion = Number(/\(PostgreSQL\) (\d+)/.exec(stdout)?.[1]);
    if (!(majorVersion >= OLDEST_VERSION)) return null;
    return { initdb, postgres, pgCtl: join(dirname(postgres), `pg_ctl${SUFFIX}`), majorVersion };
  } catch {
    return null;
  }
}

function nothingFound(dataVersion: number | null): EmbeddedPostgresError {
  const wanted = dataVersion === null ? `Postgres ${OLDEST_VERSION} or newer` : `Postgres ${dataVersion}`;
  const reason = dataVersion === null ? '' : ', which wrote the data';
  const how =
    'install it (apt-get install postgresql, brew install postgresql@18, …), or install micromamba so that Latchkey can download it';
  return new EmbeddedPostgresError('noBinaries', `there is no ${wanted} on this machine${reason}: ${how}`);
}
