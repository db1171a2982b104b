import { isAbsolute, relative } from 'node:path';

/** Quotes text, if necessary, for a command that the user will paste into a POSIX shell. */
export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** A path as a shell word: relative if it is below the working directory. */
export function shellPath(path: string): string {
  const short = relative('.', path);
  return shellWord(/^(\.\.|-|$)/.test(short) || isAbsolute(short) ? path : short);
}
