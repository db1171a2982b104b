import type { Command } from 'commander';
import { shellWord, type Problem, type ProblemList } from '@latchkey/contracts';
import { listProblems } from '../../client/list-problems.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { connectionFlags, globalOptions } from '../../client/global-options.js';
import { counted } from '../../changes/rollout-text.js';

const MAX_SHOWN_OF_KIND = 10;

export function addProblemsCommand(program: Command, output: Output): void {
  program
    .command('problems')
    .option('--all', `show more than ${MAX_SHOWN_OF_KIND} problems of a kind`)
    .summary('list the locks, elections, settings and jobs that keep an application from working')
    .description(
      'Lists hung locks and leaders, rejected settings, and the jobs and partition groups that need attention, each with its cause and what ends it. Exits with 1 if there is a problem, and with 3 if the list is empty but incomplete.',
    )
    .action(async ({ all = false }: { readonly all?: boolean }, command: Command) => {
      const options = globalOptions(command);
      const list = await listProblems(options);
      if (options.json) output.json(list);
      else output.line(linesOf(list, all, connectionFlags(command)).map(printable).join('\n'));
      if (list.problems.length > 0) output.exitWith(EXIT_CODE.failure);
      else if (!list.complete) output.exitWith(EXIT_CODE.unavailable);
    });
}

function linesOf(
  { problems, complete, gaps, hiddenCount }: ProblemList,
  showsAll: boolean,
  flags: readonly string[],
): readonly string[] {
  const counts = new Map<string, number>();
  const shown = problems.filter(({ kind }) => {
    const count = (counts.get(kind) ?? 0) + 1;
    counts.set(kind, count);
    return showsAll || count <= MAX_SHOWN_OF_KIND;
  });
  const notes = gaps.map((gap) => `The list is incomplete: ${gap}.`);
  if (hiddenCount > 0) notes.push(`Not shown: ${counted(hiddenCount, 'problem')} that your token may not read.`);
  if (problems.length === 0)
    return complete && hiddenCount === 0 ? ['No problems with locks, elections, settings, jobs or partitions.'] : notes;
  const kinds = [...counts].map(([kind, count]) => `${kind} ${count}`).join(', ');
  const rest = shown.length < problems.length ? ` Only ${shown.length} are shown; add --all for the others.` : '';
  const summary = `${counted(problems.length, 'problem')}${problems.length > 1 ? ` (${kinds})` : ''}.${rest}`;
  return [...shown.flatMap((problem) => problemLines(problem, flags)), summary, ...notes];
}

const problemLines = (
  { kind, name, cause, details, command, remedy }: Problem,
  flags: readonly string[],
): readonly string[] => [
  `${kind} ${name}: ${cause}`,
  ...details.map((detail) => `  ${detail}`),
  ...(remedy === undefined ? [] : [`  No command ends this. What does: ${remedy}`]),
  `  ${remedy === undefined ? '->' : 'To see more:'} ${withFlags(command, flags)}`,
  '',
];

/** Without them, the command would go to another cluster. Quoted and escaped text is matched only to skip it. */
const withFlags = (command: string, flags: readonly string[]): string =>
  command.replaceAll(/'[^']*'|\\.|((?:^|; )latchkey)( --encoded)?/g, (text, start, encoded) =>
    start ? [text, ...flags.map((flag) => shellWord(encoded ? flag.replaceAll('%', '%25') : flag))].join(' ') : text,
  );
