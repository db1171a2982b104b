import { CRON_CLAIMS, CRON_RECORDS, CronKeys } from '@latchkey/contracts';
import {
  clusterProblemsOf,
  controlNotesOf,
  detailsOf,
  eventText,
  nextRunMs,
  readJobs,
  stateText,
  timeText,
  warningsOf,
  type JobEvent,
  type JobStatus,
} from '@latchkey/job-status';
import { PermissionDeniedError, type Latchkey } from '@latchkey/sdk';
import { clusterNowMs } from '@latchkey/sdk-core';
import { formatDuration } from '@latchkey/text';
import { CliError } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import { INSTANCE_COLUMN } from '../../output/instance-text.js';
import type { Output } from '../../output/output.js';
import { formatTable, printable, type Column } from '../../output/table.js';
import type { GlobalOptions } from '../../client/global-options.js';
import { grantedPrefixes, readerOf } from './job-sources.js';

const timeOf = (ms: number | null = null): string => (ms === null ? '-' : timeText(ms));
const durationOf = (run: JobStatus['lastRun']): string =>
  run?.endedAtMs ? formatDuration(run.endedAtMs - Number(run.startedAtMs)) : '-';

const COLUMNS: readonly Column<JobStatus>[] = [
  { heading: 'JOB', cell: ({ name }) => name },
  { heading: 'STATE', cell: (job) => (job.needsAttention ? stateText(job).toUpperCase() : stateText(job)) },
  {
    heading: 'SCHEDULE',
    cell: ({ schedules }) => schedules.map(({ expression, timeZone }) => `${expression} ${timeZone}`).join('; ') || '-',
  },
  { heading: 'REPLICAS', cell: ({ replicaCount }) => String(replicaCount), align: 'right' },
  { heading: 'NEXT RUN', cell: (job) => timeOf(nextRunMs(job)) },
  { heading: 'LAST RUN', cell: ({ lastRun }) => timeOf(lastRun?.fireTimeMs) },
  { heading: 'OUTCOME', cell: ({ lastRun }) => lastRun?.outcome ?? '-' },
  { heading: 'TOOK', cell: ({ lastRun }) => durationOf(lastRun), align: 'right' },
  { heading: 'INSTANCE', cell: ({ lastRun }) => INSTANCE_COLUMN.cell(lastRun ?? {}) },
];

export async function listJobs(
  latchkey: Latchkey,
  name: string | undefined,
  options: GlobalOptions,
  output: Output,
): Promise<void> {
  const prefixes = await (name === undefined
    ? grantedPrefixes([CRON_CLAIMS, CRON_RECORDS], options, output)
    : prefixesOf(latchkey, new CronKeys(name)));
  const source = { read: readerOf(latchkey), inspectLock: (lock: string) => latchkey.lock(lock).inspect() };
  const jobs = await readJobs(source, prefixes, { nowMs: await clusterNowMs(latchkey), only: name });
  if (name !== undefined && jobs.length === 0)
    throw new CliError(EXIT_CODE.notFoundOrHeld, `there is no job ${name}`, 'NOT_FOUND');
  const isOverQuota = (await latchkey.status()).node?.quota?.state === 'exceeded';
  const problems = [...jobs.flatMap(warningsOf), ...clusterProblemsOf(new Set(), { isOverQuota })];
  if (options.json) return output.json({ jobs, problems });
  output.line(jobs.length === 0 ? 'no jobs' : formatTable(COLUMNS, jobs));
  for (const problem of problems) output.line(printable(`warning: ${problem}`));
  for (const note of jobs.flatMap(controlNotesOf)) output.line(printable(`note: ${note}`));
  // On standard error, because scripts take each line that is no warning for a row.
  for (const note of jobs.flatMap(successNotesOf)) output.note(printable(`latchkey: ${note}`));
}

/** A role from before 0.5 may read only the claim. */
async function prefixesOf({ kv }: Latchkey, { records }: CronKeys): Promise<readonly string[]> {
  try {
    await kv.get(records);
    return [records];
  } catch (error) {
    if (error instanceof PermissionDeniedError) return [];
    throw error;
  }
}

function successNotesOf(job: JobStatus): readonly string[] {
  const { name, needsAttention, paused, lastSuccessAtMs, failureCount } = job;
  const hasEndedRun = lastSuccessAtMs !== null || failureCount > 0;
  if (!hasEndedRun || (!needsAttention && paused === null)) return [];
  const success = lastSuccessAtMs === null ? 'has no recorded success' : `last succeeded at ${timeOf(lastSuccessAtMs)}`;
  const failures = `; ${failureCount === 1 ? '1 run has' : `${failureCount} runs have`} failed${lastSuccessAtMs === null ? '' : ' since'}`;
  return [`${name} ${success}${failureCount === 0 ? '' : failures}`];
}

const HISTORY_COLUMNS: readonly Column<JobEvent>[] = [
  { heading: 'FIRE TIME', cell: (event) => timeOf('fireTimeMs' in event ? event.fireTimeMs : null) },
  { heading: 'EVENT', cell: eventText },
  {
    heading: 'AT',
    cell: (event) =>
      timeOf(event.kind === 'run' ? event.startedAtMs : 'atMs' in event ? event.atMs : event.dismissed?.atMs),
  },
  { heading: 'TOOK', cell: (event) => durationOf(event.kind === 'run' ? event : null), align: 'right' },
  { heading: 'INSTANCE', cell: (event) => INSTANCE_COLUMN.cell(event.kind === 'run' ? event : {}) },
  { heading: 'DETAILS', cell: (event) => detailsOf(event).join('; '), isWhole: true },
];

export const historyText = (history: readonly JobEvent[]): string =>
  history.length === 0 ? 'no runs yet' : formatTable(HISTORY_COLUMNS, history);
