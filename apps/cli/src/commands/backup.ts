import { Option, type Command } from 'commander';
import { backupJson, backupLine, checkBackupFile } from '../backup/backup-file.js';
import { downloadBackup } from '../backup/download-backup.js';
import { listenForInterrupt } from '../client/interrupt.js';
import type { Output } from '../output/output.js';
import { withProgress } from '../output/progress.js';
import { globalOptions } from './global-options.js';

type BackupFlags = { readonly verify: boolean; readonly force: boolean };

export function addBackupCommand(program: Command, output: Output): void {
  program
    .command('backup')
    .summary('save a snapshot of the cluster to a file')
    .description(
      'Saves a consistent snapshot of a running cluster, including every acknowledged write. The file appears only once it is complete and verified.',
    )
    .argument('<file>')
    .addOption(new Option('--verify', 'verify an existing backup file offline').default(false))
    .addOption(new Option('--force', 'overwrite an existing file').default(false).conflicts('verify'))
    .action(async (file: string, { verify, force }: BackupFlags, command: Command) => {
      if (verify) await checkFile(file, command, output);
      else await makeBackup(file, force, { command, output });
    });
}

/** Also what `restore --dry-run` does. */
export async function checkFile(file: string, command: Command, output: Output): Promise<void> {
  const { json } = globalOptions(command);
  const checked = await withProgress({ json }, (progress) => checkBackupFile(file, progress));
  if (json) output.json(backupJson(file, checked));
  else output.line(`${backupLine(file, checked)}; undamaged, SHA-256 ${checked.digest}`);
}

async function makeBackup(
  file: string,
  replaces: boolean,
  { command, output }: { readonly command: Command; readonly output: Output },
): Promise<void> {
  const { endpoints, json, credentials } = globalOptions(command);
  const startedAt = performance.now();
  const interrupt = listenForInterrupt();
  try {
    const checked = await withProgress({ json }, (progress) =>
      downloadBackup({ endpoints, credentials: credentials(), file, replaces, signal: interrupt.signal, progress }),
    );
    const durationMs = Math.round(performance.now() - startedAt);
    if (json) output.json({ ...backupJson(file, checked), durationMs });
    else output.line(`${backupLine(file, checked)}; in ${(durationMs / 1_000).toFixed(1)} s`);
  } catch (error) {
    const exitCode = interrupt.exitCode();
    if (exitCode === null) throw error;
    output.note('latchkey: interrupted; no backup was written');
    output.exitWith(exitCode);
  } finally {
    interrupt.stopListening();
  }
}
