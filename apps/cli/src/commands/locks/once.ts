import type { Command } from 'commander';
import type { RecordedRun, RunOnceContext } from '@latchkey/sdk';
import { instanceText } from '@latchkey/text';
import { usageError } from '../../cli-error.js';
import { parseDurationMs } from '../../duration.js';
import type { Output } from '../../output/output.js';
import { printable } from '../../output/printable.js';
import { globalOptions } from '../../client/global-options.js';
import { noteHolderLater, rethrowWithHolder } from './lock-holder.js';
import { addRunnerArguments, runLockedCommand, type LockedWork } from './locked-command.js';

const MAX_FOR_MS = 3_650 * 24 * 60 * 60 * 1_000;
const HELP = `
--for counts from the end of the run. Keep it well below the crontab's period,
or the next run is skipped too:
  0 3 * * *  latchkey once nightly-report --for 1h -- ./report.sh

To forget a success, so that the command runs again:
  latchkey kv delete once/<name>`;

/** Carries an exit status through `runOnce`, which records every function that returns. */
class FailedRun extends Error {
  constructor(readonly status: number) {
    super(`the command exited with ${status}`);
  }
}

export function addOnceCommand(program: Command, output: Output): void {
  const once = program
    .command('once')
    .argument('<name>', 'the name under which a success is recorded')
    .option('--for <duration>', 'how long a success counts (default: for ever)');
  addRunnerArguments(once)
    .summary('run a command unless it has succeeded on any host')
    .description(
      'Runs a command as "latchkey lock once/<name>" does, unless a success is recorded under the name. ' +
        'Other callers wait for the run, say who ran it, and exit with 0. ' +
        'A command that fails or is told to stop records nothing, and the next caller runs it again.',
    )
    .addHelpText('after', HELP)
    .action(async (name: string, words: readonly string[], flags: { readonly for?: string }, command: Command) => {
      const forMs = flags.for === undefined ? undefined : parseDurationMs(flags.for, MAX_FOR_MS);
      if (forMs === 0) throw usageError('--for must be at least 1ms; use "latchkey lock" to record nothing');
      if (name === '') throw usageError('the name must not be empty');
      const lockName = `once/${name}`;
      const onSkip = (run: RecordedRun): void =>
        globalOptions(command).json ? output.json({ name, skipped: true, ...run }) : output.note(skipText(name, run));
      const work: LockedWork = async (latchkey, wait, run) => {
        const cancelNote = noteHolderLater(latchkey, [lockName], output);
        const succeed = async ({ lock }: RunOnceContext): Promise<void> => {
          cancelNote();
          wait.signal.throwIfAborted();
          const status = await run(lock);
          if (status !== 0) throw new FailedRun(status);
        };
        try {
          await latchkey.runOnce(name, succeed, { ...wait, forMs, onSkip }).finally(cancelNote);
          return 0;
        } catch (error) {
          return error instanceof FailedRun ? error.status : rethrowWithHolder(error, latchkey, [lockName]);
        }
      };
      await runLockedCommand(command, output, { name: lockName, words, failsIfStopped: true }, work);
    });
}

function skipText(name: string, { instance, succeededAt, expiresAt }: RecordedRun): string {
  const who = instance === null ? 'another client' : instanceText(instance);
  const until = expiresAt === null ? 'for ever' : `until ${expiresAt.toISOString()}`;
  return printable(`latchkey: skipped ${name}: ${who} ran it at ${succeededAt.toISOString()}, which counts ${until}`);
}
