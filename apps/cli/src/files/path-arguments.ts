import { createReadStream, fstatSync, statSync, type Stats } from 'node:fs';
import { resolve } from 'node:path';
import type { Readable } from 'node:stream';
import type { Command } from 'commander';
import { usageError } from '../cli-error.js';
import type { Output } from '../output/output.js';

/**
 * Whether to read descriptor 0. `/dev/stdin` cannot be opened if it is a socket, as under ssh or Node's `spawn`. A redirected file is
 * opened by name, so that each reader starts at its beginning.
 */
export const isStdin = (path: string): boolean =>
  path === '-' || (['/dev/stdin', '/dev/fd/0'].includes(path) && !fstatSync(0).isFile());

export function isStdout(path: string): boolean {
  if (['-', '/dev/stdout', '/dev/fd/1'].includes(path)) return true;
  const [named, own] = [statOf(path), fstatSync(1)];
  return isStream(path) && named?.ino === own.ino && named.dev === own.dev;
}

/** A pipe, device or descriptor: it cannot be renamed, read twice, or opened by a child process. */
export const isStream = (path: string): boolean =>
  /^(-|\/dev\/std(in|out|err)|\/(dev|proc\/self)\/fd\/\d+)$/.test(path) || isSpecial(statOf(path));

const isSpecial = (stats: Stats | null): boolean => stats !== null && !stats.isFile() && !stats.isDirectory();

/** Null for any failure, which the use of the path then reports. */
export function statOf(path: string): Stats | null {
  try {
    return statSync(path);
  } catch {
    return null;
  }
}

/** @throws CliError (usage) */
export function refuseEmptyPath(path: string): void {
  if (path === '') throw usageError('the file name is empty');
}

export function openInput(path: string): Readable {
  // Node would give an empty stream.
  if (isStdin(path) && fstatSync(0).isDirectory()) throw new Error('standard input is a directory');
  return isStdin(path) ? process.stdin : createReadStream(path);
}

/** An unset shell variable and `-` name directories too, but rarely the intended one. */
export function warnOfOddDirectories(command: Command, output: Output): void {
  for (const option of command.options.filter(({ flags }) => flags.endsWith('<directory>'))) {
    const path: unknown = command.getOptionValue(option.attributeName());
    if (path === '' || path === '-')
      output.note(`latchkey: warning: ${option.long} "${path}" means the directory ${resolve(path)}`);
  }
}
