import type { CommandEntry, OptionEntry, Values } from './command-table.js';

const quoted = (text: string): string => `'${text.replaceAll(/['\\]/g, '\\$&')}'`;

export function fishScript(table: readonly CommandEntry[]): string {
  const valued = table.flatMap(({ path, options, hiddenOptions }, index) =>
    [...options, ...hiddenOptions].flatMap(({ name, values }) =>
      values === null ? [] : [index === 0 ? name : `${path} ${name}`],
    ),
  );
  return `set -g __latchkey_commands ${table.map(({ path }) => quoted(path)).join(' ')}
set -g __latchkey_valued ${valued.map(quoted).join(' ')}

function __latchkey_at
  set -l at latchkey
  set -l option
  for word in (commandline -opc)[2..-1]
    if test -n "$option"
      set option
    else if contains -- $word $__latchkey_valued; or contains -- "$at $word" $__latchkey_valued
      set option $word
    else if contains -- "$at $word" $__latchkey_commands
      set at "$at $word"
    end
  end
  test "$at" = "$argv"
end

function __latchkey_in_value_of
  commandline -pc | string match -qr -- " $argv"'( +|=)[^ ]*$'
end

complete -c latchkey -e
complete -c latchkey -f
${table.flatMap(completionsOf).join('\n')}`;
}

function completionsOf(entry: CommandEntry, index: number): readonly string[] {
  const { path, commands, options, hiddenOptions, arguments: values } = entry;
  const here = `complete -c latchkey -n ${quoted(`__latchkey_at ${path}`)}`;
  return [
    ...commands.map(({ name, description }) => `${here} -a ${name} -d ${quoted(description)}`),
    ...options.map((option) => `${index === 0 ? 'complete -c latchkey' : here} ${optionFlags(option)}`),
    ...hiddenOptions.filter((option) => option.values !== null).map((option) => hiddenCompletion(path, option)),
    ...(values.length === 0 ? [] : [`${here} ${valueFlags(values)}`]),
  ];
}

/** Fish offers every option that it knows, so it learns of a hidden one only once that has been typed. */
function hiddenCompletion(path: string, option: OptionEntry): string {
  const condition = `__latchkey_in_value_of ${option.name}; and __latchkey_at ${path}`;
  return `complete -c latchkey -n ${quoted(condition)} ${optionFlags(option)}`;
}

function optionFlags({ name, description, values }: OptionEntry): string {
  const flag = name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`;
  return `${flag}${values === null ? '' : ` -r ${valueFlags(values)}`} -d ${quoted(description)}`;
}

const valueFlags = (values: Values): string => (values === 'files' ? '-F' : `-f -a ${quoted(values.join(' '))}`);
