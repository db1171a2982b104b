import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { messageOf } from '../cli-error.js';
import { processOutput } from '../output/output.js';

const PRIVATE_DIRECTORY = 0o700;
const HEADING = '# Latchkey keys, tokens and data';

/** Creates a directory that git ignores whole. One that exists may hold the user's files, and is left as it is. */
export function makeIgnoredDirectory(path: string, mode?: number): void {
  try {
    if (mkdirSync(path, { recursive: true, mode }) === undefined) return;
  } catch (error) {
    // A recursive mkdir reports EROFS and EDQUOT as ENOENT. A plain one throws the real cause.
    if (!existsSync(path)) mkdirSync(firstMissing(resolve(path)), { mode });
    throw error;
  }
  ignoreInGit(path, ['*']);
}

function firstMissing(path: string): string {
  const parent = dirname(path);
  return parent === path || existsSync(parent) ? path : firstMissing(parent);
}

/** Appends the patterns that the directory's `.gitignore` lacks. */
export function ignoreInGit(directory: string, patterns: readonly string[]): void {
  const path = join(directory, '.gitignore');
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const lines = text.split(/\r?\n/);
  const missing = patterns.filter((pattern) => !lines.includes(pattern));
  if (lines.includes('*') || missing.length === 0) return;
  const separator = text === '' || text.endsWith('\n') ? '' : '\n';
  appendFileSync(path, `${separator}${[...(lines.includes(HEADING) ? [] : [HEADING]), ...missing].join('\n')}\n`);
}

/** For a file in a directory of the user's. Does nothing outside a git work tree. */
export function ignoreFile(path: string): void {
  const pattern = `/${basename(path)
    .replaceAll(/[\\*?[ ]/g, '\\$&')
    .replaceAll(/[\r\n]/g, '?')}`;
  ignoreInWorkTree(dirname(resolve(path)), [pattern]);
}

/** Creates the directory if need be. Does nothing outside a git work tree. */
export function ignoreEmbeddedStore(directory: string): void {
  ignoreInWorkTree(resolve(directory), ['/log.mdb*', '/state.mdb*', '/log-*.segment']);
}

function ignoreInWorkTree(directory: string, patterns: readonly string[]): void {
  if (!isInWorkTree(directory)) return;
  try {
    makeIgnoredDirectory(directory, PRIVATE_DIRECTORY);
    ignoreInGit(directory, patterns);
  } catch (error) {
    // Only a warning: this must not fail the backup or the node's start.
    processOutput.note(`latchkey: warning: cannot keep the data in ${directory} out of git: ${messageOf(error)}`);
  }
}

function isInWorkTree(directory: string): boolean {
  if (existsSync(join(directory, '.git'))) return true;
  return dirname(directory) !== directory && isInWorkTree(dirname(directory));
}
