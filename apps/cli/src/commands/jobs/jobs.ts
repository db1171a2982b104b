import { CRON_CLAIMS, CRON_RECORDS, CronKeys } from '@latchkey/contracts';
import { readJobs, type JobStatus } from '@latchkey/job-status';
import { PermissionDeniedError, type Latchkey } from '@latchkey/sdk';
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
  { heading: 'STATE', cell: ({ state, needsAttention }) => (needsAttention ? state.toUpperCase() : state) },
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
      'Lists the jobs of latchkey.cron and @CronOnce, with the last run, its outcome, and the next fire time. A state in capitals, such as MISSED, needs attention.',
    )
    .action(async (name: string | undefined, _flags: unknown, command: Command) => {
      const options = globalOptions(command);
      await withClient(options, async (latchkey) => {
        const prefixes = await (name === undefined
          ? grantedPrefixes([CRON_CLAIMS, CRON_RECORDS], options, output)
          : prefixesOf(latchkey, new CronKeys(name)));
        const source = { read: readerOf(latchkey), inspectLock: (lock: string) => latchkey.lock(lock).inspect() };
        const jobs = await readJobs(source, prefixes, { nowMs: Date.now(), only: name });
        if (name !== undefined && jobs.length === 0)
          throw new CliError(EXIT_CODE.notFoundOrHeld, `there is no job ${name}`, 'NOT_FOUND');
        const problems = [...jobs.flatMap(problemsOf), ...(await clusterProblems(latchkey))];
        if (options.json) return output.json({ jobs, problems });
        output.line(jobs.length === 0 ? 'no jobs' : formatTable(COLUMNS, jobs));
        for (const problem of problems) output.line(printable(`warning: ${problem}`));
      });
    });
}

/** A role from before 0.5 may read only the claim. */
async function prefixesOf({ kv }: Latchkey, { claim, records }: CronKeys): Promise<readonly string[]> {
  try {
    await kv.get(records);
    return [claim, records];
  } catch (error) {
    if (error instanceof PermissionDeniedError) return [claim];
    throw error;
  }
}

function problemsOf({ name, state, lastRun, replicaCount, ...job }: JobStatus): readonly string[] {
  const run = `its run for ${timeOf(lastRun?.fireTimeMs)}`;
  return [
    job.stalledSinceMs !== null &&
      `${name} runs on an instance that has been blocked since ${timeOf(job.stalledSinceMs)}`,
    job.overdueSinceMs !== null
      ? `${name} is still running for ${timeOf(lastRun?.fireTimeMs)}, past its fire time ${timeOf(job.overdueSinceMs)}`
      : job.missedSinceMs !== null && `${name} has missed its fire times since ${timeOf(job.missedSinceMs)}`,
    state === 'blocked' && `${name} skips all fire times until ${run}; check the replicas' clocks`,
    lastRun?.outcome === 'failed' && `${name}: ${lastRun.error ?? `${run} failed`}`,
    lastRun?.outcome === 'crashed' && `${name}: ${run} crashed`,
    lastRun?.outcome === 'interrupted' && `${name}: ${run} was interrupted${lastRun.error ? `: ${lastRun.error}` : ''}`,
    lastRun?.outcome === 'unrecorded'
      ? `${name} shows only its last fire time: it ran on an SDK before 0.5, or its role or yours lacks the key ${new CronKeys(name).records}`
      : replicaCount === 0 && `${name} is scheduled by no replica`,
  ].filter((problem) => problem !== false);
}
