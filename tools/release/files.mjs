import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';

/** The first page of each package. A registry shows it without the files beside it. */
export const READMES = ['README.md', 'apps/sdk/README.md'];

/** @returns {string[]} the Markdown files of the packages */
export function packagedPages() {
  const manual = readdirSync('docs', { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.md'));
  return [...READMES, 'CHANGELOG.md', ...manual.map((path) => posix.join('docs', path))];
}

/**
 * @param {string} path
 * @param {(text: string) => string} change
 * @returns {void}
 */
export function rewrite(path, change) {
  writeFileSync(path, change(readFileSync(path, 'utf8')));
}
