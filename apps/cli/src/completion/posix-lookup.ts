import { shellWord } from '../output/shell-word.js';
import type { CommandEntry, Described, Values } from './command-table.js';

/** In place of a list of words. */
export const FILES = '@files';

const valuesText = (values: Values): string => shellWord(values === 'files' ? FILES : values.join(' '));

/**
 * The functions that bash and zsh share. They set variables of their caller, because bash 3.2 has no associative arrays.
 * - `_latchkey_command PATH` sets `commands`, `flags` and `values`. It fails if there is no such command.
 * - `_latchkey_option PATH OPTION` sets `values`. It fails if the option takes none.
 */
export function lookupFunctions(table: readonly CommandEntry[], itemOf: (item: Described) => string): string {
  const list = (items: readonly Described[]): string => `(${items.map((item) => shellWord(itemOf(item))).join(' ')})`;
  const commands = table.map(
    (entry, index) =>
      `    ${shellWord(entry.path)}) commands=${list(entry.commands)} flags=${list(index === 0 ? [] : entry.options)} values=${valuesText(entry.arguments)} ;;`,
  );
  // A command's own option comes before a global one of the same name.
  const options = table.toReversed().flatMap(({ path, options: own, hiddenOptions }) =>
    [...own, ...hiddenOptions].flatMap(({ name, values }) => {
      const pattern = path.includes(' ') ? shellWord(`${path} ${name}`) : `*${shellWord(` ${name}`)}`;
      return values === null ? [] : [`    ${pattern}) values=${valuesText(values)} ;;`];
    }),
  );
  return `_latchkey_command() {
  case $1 in
${commands.join('\n')}
    *) return 1 ;;
  esac
  flags+=${list(table[0]?.options ?? [])}
}

_latchkey_option() {
  case "$1 $2" in
${options.join('\n')}
    *) return 1 ;;
  esac
}`;
}
