import { readFileSync } from 'node:fs';

/** The text of the code block that a page of the manual marks with `file=<name>`. */
export function fileOfPage(page: string, name: string): string {
  const [, block] = readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8').split(` file=${name}\n`);
  if (block === undefined) throw new Error(`${page} has no file ${name}`);
  return block.slice(0, block.indexOf('```'));
}
