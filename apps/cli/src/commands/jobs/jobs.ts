import { readJobs, type JobStatus } from '@latchkey/job-status';
import type { Command } from 'commander';
import { CliError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import { formatDuration } from '../../duration.js';
import { EXIT_CODE } from '../../exit-code.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { formatTable, printable, type Column } from '../../output/table.js';
import { globalOptions } from '../arguments/global-options.js';
import { clusterProblems, grantedPrefixes, readerOf } from './job-sources.js';

const timeOf = (ms: number | null = null): string =>
  ms === null ? '-' : new Date(ms).toISOString().replace('.000', '');

const COLUMNS: readonly Column<JobStatus>[] = [
  { heading: 'JOB', cell: ({ name }) => name },
  {
    heading: 'SCHEDULE',
    cell: ({ schedules }) => schedules.map(({ expression, timeZone }) => `${expression} ${timeZone}`).join('; ') || '-',
  },
  { heading: 'REPLICAS', cell: ({ replicaCount }) => String(replicaCount), align: 'right' },
  { heading: 'NEXT RUN', cell: ({ nextFireTimeMs }) => timeOf(nextFireTimeMs) },
  { heading: 'LAST RUN', cell: ({ lastRun }) => timeOf(lastRun?.fireTimeMs) },
  { heading: 'OUTCOME', cell: ({ lastRun }) => lastRun?.outcome ?? '-' },
  {
    heading: 'TOOK',
    cell: ({ lastRun }) => (lastRun?.endedAtMs ? formatDuration(lastRun.endedAtMs - Number(lastRun.startedAtMs)) : '-'),
    align: 'right',
  },
  { heading: 'INSTANCE', cell: ({ lastRun }) => INSTANCE_COLUMN.cell(lastRun ?? {}) },
];

export function addJobsCommand(program: Command, output: Output): void {
  program
    .command('jobs')
    .argument('[name]', 'only this job')
    .summary("show each cron job's last and next run")
    .description(
      'Lists the jobs of latchkey.cron and @CronOnce, with the last run, its outcome, and the next fire time.',
    )
    .action(async (name: string | undefined, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      await withClient(options, async (latchkey) => {
        const prefixes = name === undefined ? await grantedPrefixes('cron/', options, output) : [`cron/${name}`];
        const jobs = await readJobs(readerOf(latchkey), prefixes, { nowMs: Date.now(), only: name });
        if (name !== undefined && jobs.length === 0)
          throw new CliError(EXIT_CODE.notFoundOrHeld, `there is no job ${name}`, 'NOT_FOUND');
        const problems = await clusterProblems(latchkey);
        if (options.json) return output.json({ jobs, problems });
        output.line(jobs.length === 0 ? 'no jobs' : formatTable(COLUMNS, jobs));
        for (const problem of [...jobs.flatMap(problemsOf), ...problems]) output.line(printable(`warning: ${problem}`));
      });
    });
}

function problemsOf({ name, lastRun, missedSinceMs, replicaCount }: JobStatus): readonly string[] {
  return [
    typeof lastRun?.error === 'string' && `${name}: ${lastRun.error}`,
    missedSinceMs !== null && `${name} has missed its fire times since ${timeOf(missedSinceMs)}`,
    lastRun?.outcome === 'unrecorded'
      ? `${name} last ran on an SDK before 0.5, which reports neither itself nor the outcome`
      : replicaCount === 0 && `${name} is scheduled by no replica`,
  ].filter((problem) => problem !== false);
}
