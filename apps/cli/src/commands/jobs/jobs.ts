import { CronKeys } from '@latchkey/contracts';
import { parseFireTime, timeText, type ControlOptions } from '@latchkey/job-status';
import { LatchkeyError, PermissionDeniedError, type JobHandle } from '@latchkey/sdk';
import { addGrantCommands } from '@latchkey/sdk-core';
import { Option, type Command } from 'commander';
import { CliError, messageOf, usageError } from '../../cli-error.js';
import { withClient } from '../../client/with-client.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../../client/global-options.js';
import { withHistoryFlags } from '../../arguments/change-flags.js';
import { historyText, listJobs } from './job-listing.js';
import { rerun, runAndWait, type JobCall } from './job-run.js';
import { authorOf } from './job-sources.js';

const CONTROLS = ['run', 'rerun', 'pause', 'resume', 'dismiss', 'history', 'remove'] as const;
type Control = (typeof CONTROLS)[number];
type Flags = ControlOptions & Partial<Record<Control, true>> & { readonly fireTime?: Date };

const controlOption = (control: Control, description: string): Option =>
  new Option(`--${control}`, description).conflicts(CONTROLS.filter((other) => other !== control));

export function addJobsCommand(program: Command, output: Output): void {
  const jobs = program
    .command('jobs')
    .argument('[name]', 'only this job')
    .addOption(controlOption('run', 'have one replica run it now; wait, and exit with 0 only if it succeeds'))
    .option(
      '--fire-time <time>',
      'with --run: a past time, such as 2025-03-01T03:00:00Z (default: the latest that needs attention, or else the latest); with --dismiss: only this one',
      readFireTime,
    )
    .addOption(
      controlOption('rerun', 'as --run, for each fire time that needs attention and no other, until one fails'),
    )
    .addOption(controlOption('pause', 'skip its fire times until --resume, also after deploys'))
    .addOption(
      controlOption(
        'resume',
        "end its pause; with catchUp, the latest skipped fire time then runs, and with 'all' each",
      ),
    )
    .addOption(
      controlOption(
        'dismiss',
        "with catchUp 'all': take its failed and missed fire times off its problems, without running them",
      ),
    )
    .addOption(controlOption('history', 'show its recent runs, misses and controls, newest first'))
    .addOption(controlOption('remove', 'forget a job that no replica has, with its history and checkpoints'));
  withHistoryFlags(jobs)
    .summary('show, run, pause or remove cron jobs')
    .description(
      'Lists the jobs of latchkey.cron and @CronOnce, with the last run, its outcome, and the next fire time. A state in capitals, such as MISSED, needs attention.',
    )
    .action(async (name: string | undefined, flags: Flags, command: Command) => {
      const options = globalOptions(command);
      const control = controlOf(flags);
      if (control === undefined) return withClient(options, (latchkey) => listJobs(latchkey, name, options, output));
      if (!name) throw usageError(`--${control} needs the name of a job; "latchkey jobs" lists them`);
      await withClient(options, async (latchkey) => {
        const job = latchkey.job(name);
        if (control === 'history') return showHistory(job, options.json, output);
        const by = { author: await authorOf(options, flags.author), comment: flags.comment };
        const call: JobCall = { latchkey, job, by, json: options.json, output };
        if (control === 'run') return void (await runAndWait(call, flags.fireTime));
        if (control === 'rerun') return rerun(call);
        if (control === 'dismiss') return dismiss(call, flags.fireTime);
        return control === 'remove' ? remove(call) : pauseOrResume(call, control);
      }).catch((error: unknown) => rethrow(error, name, control));
    });
}

function readFireTime(text: string): Date {
  try {
    return parseFireTime(text);
  } catch (error) {
    throw usageError(messageOf(error));
  }
}

function controlOf(flags: Flags): Control | undefined {
  const control = CONTROLS.find((each) => flags[each]);
  if (flags.fireTime !== undefined && control !== 'run' && control !== 'dismiss')
    throw usageError('--fire-time needs --run or --dismiss');
  if ((flags.author ?? flags.comment) !== undefined && (control === undefined || control === 'history'))
    throw usageError('--author and --comment need --run, --rerun, --pause, --resume, --dismiss or --remove');
  return control;
}

async function showHistory(job: JobHandle, json: boolean, output: Output): Promise<void> {
  const history = await job.history();
  if (json) output.json({ name: job.name, history });
  else output.line(historyText(history));
}

async function pauseOrResume({ job, by, json, output }: JobCall, control: 'pause' | 'resume'): Promise<void> {
  const { name } = job;
  const result = await job[control](by);
  const unchanged = control === 'pause' ? 'was paused already; replaced the author and comment' : 'was not paused';
  if (json) output.json({ name, paused: control === 'pause', ...result });
  if (!result.isObeyed) {
    const message = `the pause is stored, but not obeyed: ${result.warnings.join('; ')}`;
    throw new CliError(EXIT_CODE.notAccepted, message, 'NOT_ACCEPTED');
  }
  if (json) return;
  output.line(printable(result.changed ? `${control}d ${name}` : `${name} ${unchanged}`));
  for (const warning of result.warnings) output.note(printable(`latchkey: warning: ${warning}`));
}

async function dismiss({ job, by, json, output }: JobCall, fireTime: Date | undefined): Promise<void> {
  await job.dismiss({ ...by, fireTime });
  const what = fireTime ? timeText(fireTime.getTime()) : 'the failed and missed fire times';
  if (json) output.json({ name: job.name, dismissed: true });
  else output.line(printable(`dismissed ${what} of ${job.name}`));
}

async function remove({ job, by, json, output }: JobCall): Promise<void> {
  await job.remove(by);
  if (json) output.json({ name: job.name, removed: true });
  else output.line(printable(`removed ${job.name}`));
}

function rethrow(error: unknown, name: string, control: Control): never {
  // Its own exit code lets a script tell a run that was refused from one that failed.
  if (error instanceof LatchkeyError && error.code === 'CONFLICT')
    throw new CliError(EXIT_CODE.conditionFailed, error.message, error.code);
  if (!(error instanceof PermissionDeniedError)) throw error;
  const { claim, records } = new CronKeys(name);
  if (control === 'history')
    error.message += `; --history needs the grants "read key-tree ${claim}" and "read key ${records}"`;
  else addGrantCommands(error, [{ kind: 'job', name }]);
  throw error;
}
