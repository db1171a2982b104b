import { Option, type Command } from 'commander';

/**
 * Keeps the released name of a renamed option working, but out of help and suggestions. The action sees the value under
 * the present name only. The old name is an option of its own, so that Commander's errors quote what the user typed.
 * @param flags the old name as it was declared, such as `--data <directory>`
 * @param name the present name, such as `--data-dir`, which the command must already have
 * @returns the hidden option, for the caller to declare its conflicts
 */
export function addOldName(command: Command, flags: string, name: string): Option {
  const present = command.options.find(({ long }) => long === name);
  if (present === undefined) throw new Error(`"${command.name()}" has no option ${name}`);
  const old = new Option(flags).hideHelp().default(present.defaultValue);
  if (present.parseArg !== undefined) old.argParser(present.parseArg);
  const isGiven = (option: Option): boolean => command.getOptionValueSource(option.attributeName()) === 'cli';
  command.on(`option:${old.name()}`, () => present.makeOptionMandatory(false));
  command.addOption(old).hook('preAction', () => {
    const value: unknown = command.getOptionValue(old.attributeName());
    if (isGiven(old)) {
      if (isGiven(present) && command.getOptionValue(present.attributeName()) !== value)
        command.error(`error: ${old.long} is the old name of ${name}, and their values differ; give only ${name}`);
      command.setOptionValueWithSource(present.attributeName(), value, 'cli');
    }
    // Some actions pass their flags on to the SDK, which refuses unknown options.
    Reflect.deleteProperty(command.opts(), old.attributeName());
  });
  return old;
}
