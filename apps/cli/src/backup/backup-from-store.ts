import type { StoreFindings } from '@latchkey/backup';
import { failure } from '../cli-error.js';
import { startEmbeddedPostgres } from '../postgres/embedded-postgres.js';
import { createBackupFile, type CheckedBackup, type NewBackupFile } from './backup-file.js';
import { findStore } from './find-store.js';
import { runServerProgram } from './server-program.js';

const ENTRY = './backup/store-backup-main.js';

export type StoreLocation = { readonly dataDir: string } | { readonly databaseUrl: string };
export type BackupFromStore = CheckedBackup & { readonly findings: StoreFindings };
type Options = NewBackupFile & { readonly serverEntry: string; readonly onInstall: (line: string) => void };

/** Writes a backup from the store of a stopped node. @throws CliError */
export async function backUpFromStore(location: StoreLocation, options: Options): Promise<BackupFromStore> {
  let printed = '';
  const checked = await createBackupFile(options, async (partial) => {
    options.progress?.('reading the store');
    printed = await withServer(location, options, (reachable) => readStore(reachable, partial, options));
  });
  return { ...checked, findings: JSON.parse(printed) as StoreFindings };
}

/** Returns warnings: the backup may lack acknowledged writes, and may contain unacknowledged ones. */
export function caveatsOf({ header, findings }: BackupFromStore): string[] {
  const { nodeId, revision } = header;
  const { committedRevision, lastEntryAt, lost } = findings;
  const until = lastEntryAt === null ? '' : ` (its last log entry is from ${lastEntryAt})`;
  const caveats = [
    `writes that ${nodeId} did not receive are missing, even if they were acknowledged: any after revision ${revision}${until}`,
  ];
  if (revision > committedRevision) {
    caveats.push(
      `revisions up to ${committedRevision} were committed; the last of those after it may never have been acknowledged`,
    );
  }
  if (lost === 'corrupt')
    caveats.push(`${nodeId} had marked this store as rolled back or damaged; prefer another store`);
  if (lost === 'diverged') caveats.push(`the state of ${nodeId} differed from the majority's; prefer another store`);
  return caveats;
}

/** The Postgres of a node of `latchkey up` stops with it, and has to run to be read. It refuses to start while `up` runs. */
async function withServer(
  location: StoreLocation,
  { onInstall }: Options,
  read: (reachable: StoreLocation) => Promise<string>,
): Promise<string> {
  if ('databaseUrl' in location) return read(location);
  const { kind, directory } = findStore(location.dataDir);
  if (kind === 'embedded') return read({ dataDir: directory });
  const database = await startEmbeddedPostgres({ dataDirectory: directory, log: () => undefined, onInstall });
  try {
    return await read({ databaseUrl: `${database.url}?sslmode=disable` });
  } finally {
    await database.stop();
  }
}

async function readStore(location: StoreLocation, path: string, { serverEntry, signal }: Options): Promise<string> {
  const settings = {
    LATCHKEY_DATA_DIR: 'dataDir' in location ? location.dataDir : '',
    LATCHKEY_DATABASE_URL: 'databaseUrl' in location ? location.databaseUrl : '',
  };
  const { code, stdout, stderr } = await runServerProgram(ENTRY, [path], { serverEntry, signal, settings });
  if (code === 0) return stdout;
  throw failure(`no backup was written: ${stderr.trim() || `the reader ended with exit code ${code}`}`);
}
