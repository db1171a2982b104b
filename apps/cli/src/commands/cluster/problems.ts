import type { Command } from 'commander';
import type { Problem, ProblemList } from '@latchkey/contracts';
import { listProblems } from '../../client/list-problems.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../arguments/global-options.js';
import { counted } from '../rollouts/rollout-text.js';

export function addProblemsCommand(program: Command, output: Output): void {
  program
    .command('problems')
    .summary('list the locks, settings and jobs that keep an application from working')
    .description(
      'Lists hung locks, rejected settings, and the jobs and partition groups that need attention, each with its cause and the next command. Exits with 1 if there is a problem, and with 3 if the list is empty but incomplete.',
    )
    .action(async (_flags: unknown, command: Command) => {
      const options = globalOptions(command);
      const list = await listProblems(options);
      if (options.json) output.json(list);
      else output.line([...list.problems.flatMap(problemLines), ...summaryLines(list)].map(printable).join('\n'));
      if (list.problems.length > 0) output.exitWith(EXIT_CODE.failure);
      else if (!list.complete) output.exitWith(EXIT_CODE.unavailable);
    });
}

const problemLines = ({ kind, name, cause, details, command }: Problem): readonly string[] => [
  `${kind} ${name}: ${cause}`,
  ...details.map((detail) => `  ${detail}`),
  `  -> ${command}`,
  '',
];

function summaryLines({ problems, complete, gaps, hiddenCount }: ProblemList): readonly string[] {
  const lines = gaps.map((gap) => `The list is incomplete: ${gap}.`);
  if (hiddenCount > 0) lines.push(`Not shown: ${counted(hiddenCount, 'problem')} that your token may not read.`);
  if (problems.length > 0) return [`${counted(problems.length, 'problem')}.`, ...lines];
  return complete && hiddenCount === 0 ? ['No problems with locks, settings, jobs or partitions.'] : lines;
}
