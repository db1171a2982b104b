import {
  closeSync,
  fchmodSync,
  fsyncSync,
  linkSync,
  openSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { platform } from 'node:os';
import { dirname } from 'node:path';
import { codeOf } from '@latchkey/text';

const OWNER_ONLY = 0o600;

/** Replaces a file atomically and durably. By default only its owner can read it, because many hold a password. */
export function writeFileWhole(path: string, text: string, mode?: number): void {
  const temporary = writeBeside(path, text, mode);
  try {
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
  syncDirectory(dirname(path));
}

/** Creates a file with its content in one step. False when there is one already. */
export function createFileWhole(path: string, text: string, mode?: number): boolean {
  const temporary = writeBeside(path, text, mode);
  try {
    linkSync(temporary, path);
    syncDirectory(dirname(path));
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  } finally {
    unlinkSync(temporary);
  }
}

/** @returns the path of the synced file */
export function writeBeside(path: string, text: string, mode: number = OWNER_ONLY): string {
  const temporary = `${path}.${process.pid}.tmp`;
  rmSync(temporary, { force: true });
  // `wx` follows no link that another user has put into a shared directory.
  const file = openSync(temporary, 'wx', mode);
  try {
    // The umask may have cleared permissions that another account needs.
    fchmodSync(file, mode);
    writeFileSync(file, text);
    fsyncSync(file);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
  return temporary;
}

/** Makes the directory's entries durable. Skipped on Windows, which cannot sync a directory. */
export function syncDirectory(path: string): void {
  if (platform() === 'win32') return;
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
