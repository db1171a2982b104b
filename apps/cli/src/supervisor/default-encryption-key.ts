import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createFileWhole } from '@latchkey/files';
import { newEncryptionKey } from '../cluster/encryption-keys.js';
import type { DataDirectory } from './data-directory.js';

export const encryptionKeyFile = (data: DataDirectory): string => join(data.root, 'encryption-keys');

export const newKeyWarning = (data: DataDirectory): string =>
  `${encryptionKeyFile(data)} was missing, so a new encryption key was created. If the data has secret settings, append the old key to that file and restart.`;

/** Gives a node of `up` the data directory's key file, unless it has keys already. `--fresh` keeps the file, because backups need it. */
export function withEncryptionKey(
  data: DataDirectory,
  environment: Record<string, string>,
  warn: (message: string) => void,
): Record<string, string> {
  if (environment['LATCHKEY_ENCRYPTION_KEYS'] || environment['LATCHKEY_ENCRYPTION_KEYS_FILE']) return environment;
  const path = encryptionKeyFile(data);
  if (!existsSync(path) && createFileWhole(path, `${newEncryptionKey()}\n`)) warn(newKeyWarning(data));
  return { ...environment, LATCHKEY_ENCRYPTION_KEYS_FILE: path };
}
