import { closeSync, fsyncSync, linkSync, openSync, renameSync, rmSync, unlinkSync, writeFileSync } from 'node:fs';
import { platform } from 'node:os';
import { dirname } from 'node:path';
import { systemErrorCode } from '../cli-error.js';

const OWNER_ONLY = 0o600;

/** Replaces a file atomically and durably. Only its owner can read it, because database URLs contain passwords. */
export function writeFileWhole(path: string, text: string): void {
  const temporary = writeBeside(path, text);
  renameSync(temporary, path);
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
    if (systemErrorCode(error) === 'EEXIST') return false;
    throw error;
  } finally {
    unlinkSync(temporary);
  }
}

/** @returns the path of the synced file */
export function writeBeside(path: string, text: string, mode: number = OWNER_ONLY): string {
  const temporary = `${path}.${process.pid}.tmp`;
  // A leftover would keep its own mode.
  rmSync(temporary, { force: true });
  try {
    writeFileSync(temporary, text, { mode, flag: 'wx', flush: true });
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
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
