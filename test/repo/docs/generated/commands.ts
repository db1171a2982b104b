import type { Argument, Command, Option } from 'commander';
import { processOutput } from '../../../../apps/cli/src/output/output.js';
import { createProgram } from '../../../../apps/cli/src/program.js';
import { code, table } from './markdown.js';

/** The headings of docs/reference/cli.md that say more about a command. */
const RULES: Readonly<Record<string, string>> = {
  up: 'up',
  init: 'init-and-cert',
  node: 'node',
  lock: 'lock',
  unlock: 'unlock',
  partitions: 'partitions-and-jobs',
  jobs: 'partitions-and-jobs',
  once: 'once',
  config: 'config',
  'config set': '--wait---if-accepted-and---rollout',
  'config status': 'config-status',
  'config undo': 'config-undo',
  kv: 'kv',
  member: 'member-and-transfer-leader',
  'transfer-leader': 'member-and-transfer-leader',
  'wait-safe-to-stop': 'wait-safe-to-stop',
  compact: 'compact',
  cert: 'init-and-cert',
};

/** JSON, a quotation, or a word with a flag, a variable, a URL or a character that Markdown or Vue would interpret. */
const LITERAL = /\{[^}]*\}|"([^"]+)"|(?<=^|[\s(])(?:--\w|[^\s(]*?(?:[<*_@]|:\/\/))\S*?(?=[.,;:)]*(?:\s|$))/g;

const prose = (help: string): string => help.replace(LITERAL, (literal, quoted?: string) => code(quoted ?? literal));

const pathOf = (command: Command): string[] =>
  command.parent === null ? [] : [...pathOf(command.parent), command.name()];

/** Without Commander's own `help`. */
const subcommandsOf = (command: Command): Command[] =>
  command
    .createHelp()
    .visibleCommands(command)
    .filter((each) => command.commands.includes(each));

/** The description, with the choices, default and variable in the form that the help has. */
function meaningOf(input: Argument | Option): string {
  const value: unknown = input.defaultValue;
  const hasDefault = typeof value === 'number' || (typeof value === 'string' && value !== '') || value === true;
  const shownDefault = input.defaultValueDescription ?? (hasDefault ? `"${String(value)}"` : undefined);
  const notes = [
    'mandatory' in input && input.mandatory ? 'required' : '',
    input.argChoices === undefined ? '' : `one of ${input.argChoices.map((choice) => `"${choice}"`).join(', ')}`,
    shownDefault === undefined ? '' : `default: ${shownDefault}`,
    'envVar' in input && input.envVar !== undefined ? `env: ${input.envVar}` : '',
  ].filter((note) => note !== '');
  if (input.description === '') return prose(notes.join('; '));
  return prose(notes.length === 0 ? input.description : `${input.description} (${notes.join('; ')})`);
}

/** An argument without a description is only in the usage line. */
function inputTable(command: Command): string {
  const argumentRows = command.registeredArguments
    .map((argument) => [code(argument.required ? `<${argument.name()}>` : `[${argument.name()}]`), meaningOf(argument)])
    .filter(([, meaning]) => meaning !== '');
  const optionRows = command.options
    .filter(({ hidden }) => !hidden)
    .map((option) => [code(option.flags), meaningOf(option)]);
  const rows = [...argumentRows, ...optionRows];
  return rows.length === 0 ? '' : table([argumentRows.length === 0 ? 'Option' : 'Argument or option', 'Meaning'], rows);
}

/** The text of `addHelpText`, which Commander gives out only by printing it. */
function examplesOf(command: Command): string {
  let printed = '';
  command.configureOutput({ writeOut: (text) => void (printed += text) }).outputHelp();
  return printed.replace(command.helpInformation(), '').trim();
}

/** These blocks are help text and not output, so the test that runs the manual's examples leaves them to the generator's test. */
const OPENING_FENCE = '```text tested=test/repo/docs/generated.test.ts';

const block = (text: string): string => (text === '' ? '' : [OPENING_FENCE, text, '```'].join('\n'));

function commandSections(command: Command): string[] {
  const name = pathOf(command).join(' ');
  const rules = RULES[name];
  const subcommands = subcommandsOf(command);
  return [
    `${pathOf(command).length === 1 ? '###' : '####'} ${code(name)}`,
    prose(command.description()) + (rules === undefined ? '' : ` See [the details](cli.md#${rules}).`),
    subcommands.length === 0 ? block(`latchkey ${name} ${command.usage().replace(/\n +/g, '\n')}`) : '',
    inputTable(command),
    block(examplesOf(command)),
    ...subcommands.flatMap(commandSections),
  ];
}

/** Every command that the help shows, under the help's headings. */
export function commandReference(): string {
  const program = createProgram(processOutput, false, []);
  const commands = subcommandsOf(program);
  const groups = Array.from(new Set(commands.map((command) => command.helpGroup())), (heading) => ({
    title: heading.replace(/:$/, ''),
    members: commands.filter((command) => command.helpGroup() === heading),
  }));
  const link = (command: Command): string => `[${code(command.name())}](#${command.name()})`;
  return [
    table(
      ['For', 'Commands'],
      groups.map(({ title, members }) => [title, members.map(link).join(', ')]),
    ),
    '## Global options',
    inputTable(program),
    ...groups.flatMap(({ title, members }) => [`## ${title}`, ...members.flatMap(commandSections)]),
  ]
    .filter((part) => part !== '')
    .join('\n\n');
}
