import type { Argument, Command, Option } from 'commander';

/** The words that an option or argument takes. An empty list stands for free text. */
export type Values = 'files' | readonly string[];

export type Described = { readonly name: string; readonly description: string };
/** `values` is null for an option without a value. */
export type OptionEntry = Described & { readonly values: Values | null };

export type CommandEntry = {
  /** Such as `latchkey config set`. */
  readonly path: string;
  readonly commands: readonly Described[];
  /** Its own. Those of the first entry, the program, apply everywhere. */
  readonly options: readonly OptionEntry[];
  /** They are not offered, but their values are completed. */
  readonly hiddenOptions: readonly OptionEntry[];
  readonly arguments: Values;
};

/** Placeholders for which file names are offered. */
const FILE_PLACEHOLDER = /^(file|directory|command)$/;

/** Every command that the help shows, parents first. */
export function commandTable(command: Command, path: string = command.name()): readonly CommandEntry[] {
  const help = command.createHelp();
  const children = help.visibleCommands(command).filter((child) => command.commands.includes(child));
  const options = command.parent === null ? help.visibleOptions(command) : command.options;
  const entry: CommandEntry = {
    path,
    commands: children.map((child) => ({ name: child.name(), description: help.subcommandDescription(child) })),
    options: options.filter(({ hidden }) => !hidden).flatMap(optionEntries),
    hiddenOptions: options.filter(({ hidden }) => hidden).flatMap(optionEntries),
    arguments: argumentValues(command.registeredArguments),
  };
  return [entry, ...children.flatMap((child) => commandTable(child, `${path} ${child.name()}`))];
}

function optionEntries({ long, short, flags, description, required, argChoices }: Option): readonly OptionEntry[] {
  const isFile = FILE_PLACEHOLDER.test(/<(.*)>/.exec(flags)?.[1] ?? '');
  const values = required ? (argChoices ?? (isFile ? 'files' : [])) : null;
  return [long, short].flatMap((name) => (name === undefined ? [] : [{ name, description, values }]));
}

function argumentValues(parameters: readonly Argument[]): Values {
  if (parameters.some((parameter) => FILE_PLACEHOLDER.test(parameter.name()))) return 'files';
  return parameters.flatMap(({ argChoices = [] }) => argChoices);
}
