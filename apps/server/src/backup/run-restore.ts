import { BackupDamaged, BackupNewer } from '@latchkey/backup';
import { LogStoreError } from '@latchkey/replica';
import { messageOf } from '@latchkey/text';
import { createStores } from '../adapters/adapters.js';
import { readSettings } from '../settings/read-settings.js';
import type { NodeSettings } from '../settings/settings.js';
import { SettingsError } from '../settings/settings-error.js';
import { restoreNode } from './restore-node.js';
import { RestoreRefused } from './restore-refused.js';

/** The exit codes, which are the same as a node's (docs/reference/node-settings.md). */
const EXIT = { failed: 1, wrongSetting: 2, database: 4 } as const;

/** A placeholder: a restore contacts no peer, but the settings of a cluster require a secret. */
const UNUSED_SECRET = 'unused by a restore';

/** The node settings that identify a database and its node. A restore ignores all others. */
const OF_THE_DATABASE = [
  'LATCHKEY_NODE_ID',
  'LATCHKEY_CLUSTER_ID',
  'LATCHKEY_PEERS',
  'LATCHKEY_DATABASE_URL',
  'LATCHKEY_DATA_DIR',
  'LATCHKEY_STORAGE',
  'LATCHKEY_STORAGE_OPTIONS',
  'LATCHKEY_STORAGE_OPTIONS_FILE',
] as const;

/**
 * The process behind `latchkey restore`. Its arguments are the file and perhaps `restoredAtMs`, and its environment has
 * the node's settings. It prints a line of JSON, or the reason for a failure on stderr.
 */
export async function runRestore(): Promise<void> {
  const [path, time = 0] = process.argv.slice(2);
  try {
    if (path === undefined) throw new RestoreRefused('which file?');
    const settings = settingsFrom(process.env);
    const restored = await restoreNode(
      { path, restoredAtMs: Number(time), openStores: () => createStores(settings), onRead: reportProgress },
      settings,
    );
    process.stdout.write(`${JSON.stringify(restored)}\n`);
  } catch (error) {
    process.stderr.write(`latchkey: ${reasonOf(error).replaceAll(/\s+/g, ' ')}\n`);
    process.exitCode = exitCodeOf(error);
  }
}

/** The callback keeps a closed channel from failing the restore. */
function reportProgress(byteCount: number): void {
  process.send?.(byteCount, () => undefined);
}

function settingsFrom(variables: Readonly<Record<string, string | undefined>>): NodeSettings {
  const wanted = Object.fromEntries(OF_THE_DATABASE.map((name) => [name, variables[name]]));
  if (wanted['LATCHKEY_STORAGE'] === 'memory')
    throw new SettingsError('LATCHKEY_STORAGE', 'a restore needs a durable store');
  return readSettings({ ...wanted, LATCHKEY_PEER_SECRET: UNUSED_SECRET });
}

function reasonOf(error: unknown): string {
  if (error instanceof BackupDamaged) return `the backup is damaged: ${error.message}`;
  if (error instanceof BackupNewer) return `the backup is newer than this release: ${error.message}`;
  if (error instanceof LogStoreError) return `database (${error.code}): ${error.message}`;
  return messageOf(error);
}

function exitCodeOf(error: unknown): number {
  if (error instanceof SettingsError) return EXIT.wrongSetting;
  return error instanceof LogStoreError ? EXIT.database : EXIT.failed;
}
