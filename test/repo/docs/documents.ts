import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readSource, ROOT } from '../rules/source-files.js';

export interface Document {
  readonly path: string;
  readonly text: string;
}

export interface CodeBlock extends Document {
  /** The line of the opening fence, counted from 1. */
  readonly line: number;
  /** What follows the opening fence: the language, and any words after it. */
  readonly info?: string;
}

/** The characters that fit the site's column on a desktop. `.oxfmtrc.json` formats examples to the same width. */
export const CODE_COLUMNS_MAX = 100;

const FENCED_BLOCK = /^ *```((\w*)[^\n]*)\n(.*?)^ *```$/gms;

/** Every file that git tracks or would track, relative to the root. */
export const FILES: readonly string[] = execFileSync(
  'git',
  ['ls-files', '-z', '--cached', '--others', '--exclude-standard'],
  { cwd: ROOT, encoding: 'utf8' },
)
  .split('\0')
  .filter((path) => path !== '' && existsSync(join(ROOT, path)));

export function readDocuments(pattern: RegExp): Document[] {
  return FILES.filter((path) => pattern.test(path)).map((path) => ({ path, text: readSource(path) }));
}

export function codeBlocks({ path, text }: Document, language: RegExp): CodeBlock[] {
  return [...text.matchAll(FENCED_BLOCK)]
    .filter((match) => language.test(match[2] ?? ''))
    .map((match) => ({
      path,
      info: match[1] ?? '',
      text: match[3] ?? '',
      line: text.slice(0, match.index).split('\n').length,
    }));
}

export function withoutCodeBlocks(text: string): string {
  return text.replace(FENCED_BLOCK, '');
}
