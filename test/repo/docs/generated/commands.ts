import type { Argument, Command, Option } from 'commander';
import { processOutput } from '../../../../apps/cli/src/output/output.js';
import { createProgram } from '../../../../apps/cli/src/program.js';
import { code, table } from './markdown.js';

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

const withSubcommands = (command: Command): Command[] => [command, ...subcommandsOf(command).flatMap(withSubcommands)];

function helpOf(command: Command): string[] {
  const name = pathOf(command).join(' ');
  const subcommands = subcommandsOf(command);
  return [
    `${pathOf(command).length === 1 ? '###' : '####'} ${code(name)}`,
    prose(command.description()),
    subcommands.length === 0 ? block(`latchkey ${name} ${command.usage().replace(/\n +/g, '\n')}`) : '',
    inputTable(command),
    block(examplesOf(command)),
  ].filter((part) => part !== '');
}

/**
 * Every command that the help shows, under the help's headings. A marker such as `through-config-set` in the page ends
 * a section after that command, so that the page can go on with rules that the help leaves out.
 */
export function commandReference(page: string): Record<string, string> {
  const program = createProgram(processOutput, false);
  const commands = subcommandsOf(program);
  const groups = Array.from(new Set(commands.map((command) => command.helpGroup())), (heading) => ({
    title: heading.replace(/:$/, ''),
    members: commands.filter((command) => command.helpGroup() === heading),
  }));
  const link = (command: Command): string => `[${code(command.name())}](#${command.name()})`;
  const overview = [
    table(
      ['For', 'Commands'],
      groups.map(({ title, members }) => [title, members.map(link).join(', ')]),
    ),
    '## Global options',
    inputTable(program),
  ];
  const sections: Record<string, string> = { overview: overview.join('\n\n') };
  const pending: string[] = [];
  for (const { title, members } of groups) {
    pending.push(`## ${title}`);
    for (const command of members.flatMap(withSubcommands)) {
      pending.push(...helpOf(command));
      const marker = ['through', ...pathOf(command)].join('-');
      if (page.includes(`<!-- generated: ${marker} -->`)) sections[marker] = pending.splice(0).join('\n\n');
    }
  }
  return { ...sections, rest: pending.join('\n\n') };
}
