import { lstatSync, renameSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { createFileWhole, syncDirectory, writeBeside } from '@latchkey/files';
import { CliError, failure, messageOf, usageError } from '../cli-error.js';
import { listenForInterrupt } from '../processes/interrupt.js';
import { ignoreInGit, makeIgnoredDirectory } from './git-ignore.js';

/** Readable only by its owner unless it is public. */
export type NewFile = { readonly path: string; readonly text: string; readonly isPublic?: boolean };

const modeOf = ({ isPublic }: NewFile): number => (isPublic === true ? 0o644 : 0o600);

const privatePatterns = (files: readonly NewFile[]): string[] =>
  files.filter(({ isPublic }) => isPublic !== true).map(({ path }) => `/${basename(path)}`);

/**
 * Creates all of the files in `directory`, or none.
 * @param advice what to do if one exists
 * @throws CliError
 */
export function createFiles(directory: string, files: readonly NewFile[], advice: string): void {
  const refuse = ({ path }: NewFile): CliError => usageError(`${path} already exists; ${advice}`);
  undoOnFailure(directory, (created) => {
    makeIgnoredDirectory(directory);
    const existing = files.find(({ path }) => lstatSync(path, { throwIfNoEntry: false }) !== undefined);
    if (existing !== undefined) throw refuse(existing);
    for (const file of files) {
      if (!createFileWhole(file.path, file.text, modeOf(file))) throw refuse(file);
      created.push(file.path);
    }
    ignoreInGit(directory, privatePatterns(files));
  });
}

/** Replaces files only once all are on disk, so that a full disk cannot separate a key from its certificate. @throws CliError */
export function replaceFiles(directory: string, files: readonly NewFile[]): void {
  undoOnFailure(directory, (created) => {
    const moves = files.map((file) => {
      const temporary = writeBeside(file.path, file.text, modeOf(file));
      created.push(temporary);
      return [temporary, file.path] as const;
    });
    for (const [temporary, path] of moves) renameSync(temporary, path);
    syncDirectory(directory);
    ignoreInGit(directory, privatePatterns(files));
  });
}

function undoOnFailure(directory: string, write: (created: string[]) => void): void {
  const created: string[] = [];
  // With a listener, Ctrl-C cannot end the process in the middle of synchronous code.
  const interrupt = listenForInterrupt();
  try {
    write(created);
  } catch (error) {
    for (const path of created) rmSync(path, { force: true });
    throw error instanceof CliError ? error : failure(`cannot write to ${directory}: ${messageOf(error)}`);
  } finally {
    interrupt.stopListening();
  }
}
