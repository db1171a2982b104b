import { isAbsolute, relative } from 'node:path';
import { shellWord } from '@latchkey/contracts';

export { shellWord };

/** A path as a shell word: relative if it is below the working directory. */
export function shellPath(path: string): string {
  const short = relative('.', path);
  return shellWord(/^(\.\.|-|$)/.test(short) || isAbsolute(short) ? path : short);
}
