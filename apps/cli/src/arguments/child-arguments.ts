// Commander takes options from anywhere before "--", also from among the arguments of a program that the CLI is to run.
import type { Command, Option } from 'commander';
import { usageError } from '../cli-error.js';

const VERSION_FLAG = '--version';

/**
 * Puts "--" before the program that a command such as `lock` runs, unless it is there.
 * @param words the arguments of the CLI
 * @throws CliError (usage) if an option could be meant for either, or `--version` would replace a command's work
 */
export function separateChildArguments(program: Command, words: readonly string[]): readonly string[] {
  let command = program;
  let operandCount = 0;
  let asksForVersion = false;
  for (let at = 0; at < words.length && words[at] !== '--'; at += 1) {
    const word = words[at] ?? '';
    const childIndex = command.registeredArguments.findIndex((each) => each.variadic && each.name() === 'command');
    const subcommand = operandCount === 0 ? command.commands.find((each) => each.name() === word) : undefined;
    if (subcommand !== undefined) command = subcommand;
    else if (/^-[^\d.]/.test(word)) {
      const option = optionOf(command, word);
      // The program's start is then unknown. Commander reports the option, and must not act on what follows it.
      if (option === undefined && childIndex !== -1 && !asksForVersion) return words.slice(0, at + 1);
      asksForVersion ||= word === VERSION_FLAG;
      if (option?.required === true && !word.includes('=')) at += 1;
    } else if (operandCount === childIndex && !asksForVersion) {
      refuseOwnOptions(command, words.slice(at));
      return [...words.slice(0, at), '--', ...words.slice(at)];
    } else operandCount += 1;
  }
  if (asksForVersion && (operandCount > 0 || words.includes('--')))
    throw usageError(
      `"${command.name()}" has no option ${VERSION_FLAG}; put "--" before an argument that begins with "-"`,
    );
  return words;
}

function optionOf(command: Command | null, word: string): Option | undefined {
  if (command === null) return undefined;
  const [name] = word.split('=');
  return command.options.find(({ long, short }) => name === long || name === short) ?? optionOf(command.parent, word);
}

/** Passing on `--endpoints` or `--shared` would run the program under another lock than the caller may have meant. */
function refuseOwnOptions(command: Command, [child, ...args]: readonly string[]): void {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const own = args.slice(0, end).find((word) => word !== VERSION_FLAG && optionOf(command, word) !== undefined);
  if (own !== undefined)
    throw usageError(
      `${own.split('=')[0]} could be an option of "${command.name()}" or of "${child}"; put the options of latchkey first, then "--", then the command`,
    );
}
