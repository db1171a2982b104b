import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { newEncryptionKey } from '../cluster/encryption-keys.js';
import { createFileWhole } from '../files/whole-file.js';
import type { DataDirectory } from './data-directory.js';

/** Gives a node of `up` the data directory's key file, unless it has keys already. `--fresh` keeps the file, because backups need it. */
export function withEncryptionKey(data: DataDirectory, environment: Record<string, string>): Record<string, string> {
  if (environment['LATCHKEY_ENCRYPTION_KEYS'] || environment['LATCHKEY_ENCRYPTION_KEYS_FILE']) return environment;
  const path = join(data.root, 'encryption-keys');
  if (!existsSync(path)) createFileWhole(path, `${newEncryptionKey()}\n`);
  return { ...environment, LATCHKEY_ENCRYPTION_KEYS_FILE: path };
}
