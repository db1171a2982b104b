import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'yaml';

const FOLDER = join(import.meta.dirname, 'parts');

/**
 * @typedef {object} Part
 * @property {string[]} sources prefixes of the files that get mutants
 * @property {string[]} tests prefixes of the gate's tests that must kill them
 * @property {Record<string, { equivalent?: string, speed?: string, mutants: string[] }[]>} accepted by file, the survivors
 *   that change nothing or only the speed, and why
 */

/** @type {Record<string, Part>} */
export const PARTS = Object.fromEntries(
  readdirSync(FOLDER).map((name) => [basename(name, '.yaml'), parse(readFileSync(join(FOLDER, name), 'utf8'))]),
);

/** Maps `file: name` of each accepted mutant to its kind. @throws Error if one has no reason */
export function acceptedIn(/** @type {Part} */ { accepted }, isWanted) {
  const kinds = new Map();
  for (const [file, groups] of Object.entries(accepted).filter(([path]) => isWanted(path))) {
    for (const group of groups) {
      const kind = ['equivalent', 'speed'].find((each) => group[each]);
      if (kind === undefined) throw new Error(`${file}: ${group.mutants[0]} is accepted without a reason`);
      for (const name of group.mutants) kinds.set(`${file}: ${name}`, kind);
    }
  }
  return kinds;
}
