import type { CommandEntry, OptionEntry, Values } from './command-table.js';

const quoted = (text: string): string => `'${text.replaceAll(/['\\]/g, '\\$&')}'`;

export function fishScript(table: readonly CommandEntry[]): string {
  const valued = table.flatMap(({ path, options }, index) =>
    options.flatMap(({ name, values }) => (values === null ? [] : [index === 0 ? name : `${path} ${name}`])),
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

complete -c latchkey -e
complete -c latchkey -f
${table.flatMap(completionsOf).join('\n')}`;
}

function completionsOf({ path, commands, options, arguments: values }: CommandEntry, index: number): readonly string[] {
  const here = `complete -c latchkey -n ${quoted(`__latchkey_at ${path}`)}`;
  return [
    ...commands.map(({ name, description }) => `${here} -a ${name} -d ${quoted(description)}`),
    ...options.map((option) => `${index === 0 ? 'complete -c latchkey' : here} ${optionFlags(option)}`),
    ...(values.length === 0 ? [] : [`${here} ${valueFlags(values)}`]),
  ];
}

function optionFlags({ name, description, values }: OptionEntry): string {
  const flag = name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`;
  return `${flag}${values === null ? '' : ` -r ${valueFlags(values)}`} -d ${quoted(description)}`;
}

const valueFlags = (values: Values): string => (values === 'files' ? '-F' : `-f -a ${quoted(values.join(' '))}`);
