import type { Command } from 'commander';

type Parameter = {
  readonly mandatory: boolean;
  readonly variadic: boolean;
  readonly choices: readonly string[] | null;
};
type Flag = Parameter & { readonly value: 'none' | 'optional' | 'required'; readonly default: unknown };
type CommandSurface = { readonly arguments: readonly Parameter[]; readonly flags: Readonly<Record<string, Flag>> };
/** By full command name, such as `latchkey config set`. */
export type CliSurface = Readonly<Record<string, CommandSurface>>;

/** Describes the commands that `runProgram` defines, without running any. */
export async function readCliSurface(
  commandClass: typeof Command,
  runProgram: (argv: string[]) => Promise<void>,
): Promise<CliSurface> {
  const { parseAsync } = commandClass.prototype;
  let surface: CliSurface = {};
  commandClass.prototype.parseAsync = function (this: Command): Promise<Command> {
    surface = describeCommand(this);
    return Promise.resolve(this);
  };
  try {
    await runProgram([]);
  } finally {
    commandClass.prototype.parseAsync = parseAsync;
  }
  return surface;
}

function describeCommand(command: Command, prefix = ''): CliSurface {
  const flags: Record<string, Flag> = {};
  for (const option of command.options) {
    const { mandatory, variadic, argChoices: choices = null } = option;
    const value = option.required ? 'required' : option.optional ? 'optional' : 'none';
    for (const name of [option.long, option.short]) {
      if (name !== undefined)
        flags[name] = { mandatory, variadic, choices, value, default: option.defaultValue ?? null };
    }
  }
  const parameters = command.registeredArguments.map(({ required, variadic, argChoices }) => ({
    mandatory: required,
    variadic,
    choices: argChoices ?? null,
  }));
  const surface: Record<string, CommandSurface> = {};
  for (const name of [command.name(), ...command.aliases()]) {
    surface[prefix + name] = { arguments: parameters, flags };
    for (const child of command.commands) Object.assign(surface, describeCommand(child, `${prefix}${name} `));
  }
  return surface;
}

/** Lists the changes that make a released command line fail or mean something else. */
export function cliBreaks(released: CliSurface, current: CliSurface): string[] {
  return Object.entries(released).flatMap(([name, before]) => {
    const after = current[name];
    if (after === undefined) return [`${name}: removed`];
    const [old, now] = [parametersOf(before), parametersOf(after)];
    return Object.keys({ ...old, ...now }).flatMap((key) =>
      parameterBreaks(old[key], now[key]).map((problem) => `${name} ${key}: ${problem}`),
    );
  });
}

type ArgumentOrFlag = Parameter & Partial<Flag>;

function parametersOf(command: CommandSurface): Record<string, ArgumentOrFlag> {
  return {
    ...Object.fromEntries(command.arguments.map((argument, at) => [`argument ${at + 1}`, argument])),
    ...command.flags,
  };
}

function parameterBreaks(before: ArgumentOrFlag | undefined, after: ArgumentOrFlag | undefined): string[] {
  if (after === undefined) return ['removed'];
  const breaks = after.mandatory && before?.mandatory !== true ? ['now required'] : [];
  if (before === undefined) return breaks;
  if (before.variadic && !after.variadic) breaks.push('takes one value only');
  if (before.value !== after.value && !(before.value === 'required' && after.value === 'optional'))
    breaks.push(`value changed from ${before.value} to ${after.value}`);
  if (after.choices !== null && before.choices?.every((choice) => after.choices?.includes(choice)) !== true)
    breaks.push('fewer choices');
  // A flag that is off by default may say so or not.
  if (before.default !== null && (before.default ?? false) !== (after.default ?? false)) breaks.push('default changed');
  return breaks;
}
