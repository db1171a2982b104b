import { Option, type Command } from 'commander';
import { formatDuration } from '@latchkey/text';
import { backupJson, backupLine, checkBackupFile, warnIfNewer, type CheckedBackup } from '../../backup/backup-file.js';
import {
  backUpFromStore,
  caveatsOf,
  type BackupFromStore,
  type StoreLocation,
} from '../../backup/backup-from-store.js';
import { downloadBackup } from '../../backup/download-backup.js';
import { usageError } from '../../cli-error.js';
import { listenForInterrupt } from '../../processes/interrupt.js';
import type { Output } from '../../output/output.js';
import { withProgress } from '../../output/progress.js';
import { serverEntry } from '../../supervisor/server-process.js';
import { globalOptions } from '../../client/global-options.js';
import { isStdout } from '../../files/path-arguments.js';
import { printableJson } from '../../output/printable.js';

type BackupFlags = {
  readonly verify: boolean;
  readonly force: boolean;
  readonly fromStore: boolean;
  readonly dataDir?: string;
  readonly databaseUrl?: string;
  readonly serverEntry?: string;
};

export function addBackupCommand(program: Command, output: Output): void {
  program
    .command('backup')
    .summary('save a snapshot of the cluster to a file')
    .description(
      'Saves a consistent snapshot of a running cluster, including every acknowledged write. The file appears only once it is complete and verified. After a majority is lost, --from-store reads the store of a stopped node instead.',
    )
    .argument('<file>', 'a path, or - for standard output; with --verify, for standard input')
    .addOption(new Option('--verify', 'verify an existing backup file offline').default(false))
    .addOption(new Option('--force', 'overwrite an existing file').default(false).conflicts('verify'))
    .addOption(
      new Option('--from-store', 'read the store of a stopped node; needs no cluster')
        .default(false)
        .conflicts('verify'),
    )
    .option(
      '--data-dir <directory>',
      'with --from-store: the LATCHKEY_DATA_DIR of the node, or its folder under "latchkey up"',
    )
    .addOption(
      new Option('--database-url <url>', 'with --from-store: postgres://… of the node').env('LATCHKEY_DATABASE_URL'),
    )
    .addOption(new Option('--server-entry <file>').hideHelp())
    .action(async (file: string, flags: BackupFlags, command: Command) => {
      const store = storeOf(flags, command);
      if (flags.verify) await checkFile(file, command, output);
      else await makeBackup(file, { ...flags, store }, { command, output });
    });
}

/** Null for a backup of a running cluster. A database URL may be in the environment for other reasons. */
function storeOf({ fromStore, dataDir, databaseUrl }: BackupFlags, command: Command): StoreLocation | null {
  const hasUrlFlag = command.getOptionValueSource('databaseUrl') === 'cli';
  if (!fromStore) {
    if (dataDir !== undefined || hasUrlFlag) throw usageError('--data-dir and --database-url need --from-store');
    return null;
  }
  if (dataDir !== undefined && !hasUrlFlag) return { dataDir };
  if (dataDir === undefined && databaseUrl) return { databaseUrl };
  throw usageError('--from-store needs either --data-dir or --database-url');
}

/** Also what `restore --dry-run` does. */
export async function checkFile(file: string, command: Command, output: Output): Promise<void> {
  const { json } = globalOptions(command);
  const checked = await withProgress({ json }, (progress) => checkBackupFile(file, progress));
  warnIfNewer(checked, output.note);
  if (json) output.json(backupJson(file, checked));
  else output.line(`${backupLine(file, checked)}; undamaged, SHA-256 ${checked.digest}`);
}

async function makeBackup(
  file: string,
  { force: replaces, store, ...flags }: BackupFlags & { readonly store: StoreLocation | null },
  { command, output }: { readonly command: Command; readonly output: Output },
): Promise<void> {
  const { endpoints, timeoutMs, json, credentials } = globalOptions(command);
  const startedAt = performance.now();
  const interrupt = listenForInterrupt();
  const tell = isStdout(file) ? output.note : output.line;
  const skipped: string[] = [];
  const onFailure = (message: string): void => void skipped.push(message);
  try {
    const checked = await withProgress<CheckedBackup | BackupFromStore>({ json }, (progress) => {
      const target = { file, replaces, signal: interrupt.signal, progress };
      if (store === null)
        return downloadBackup({ ...target, endpoints, timeoutMs, credentials: credentials(), onFailure });
      return backUpFromStore(store, { ...target, serverEntry: serverEntry(flags.serverEntry), onInstall: output.note });
    });
    const durationMs = Math.round(performance.now() - startedAt);
    const fromStore = 'findings' in checked ? { ...checked.findings, warnings: caveatsOf(checked) } : null;
    // With --json, a piped backup has its summary on stderr, where the field programVersion tells the same.
    if (!json || !isStdout(file)) warnIfNewer(checked, output.note);
    if (json) return tell(printableJson({ ...backupJson(file, checked), ...fromStore, durationMs }));
    for (const message of skipped) output.note(`latchkey: warning: skipped a node: ${message}`);
    tell(`${backupLine(file, checked)}; in ${formatDuration(durationMs)}`);
    for (const warning of fromStore?.warnings ?? []) tell(`warning: ${warning}`);
  } catch (error) {
    const exitCode = interrupt.exitCode();
    if (exitCode === null) throw error;
    output.note('latchkey: interrupted; no backup was written');
    output.exitWith(exitCode);
  } finally {
    interrupt.stopListening();
  }
}
