import { hostname } from 'node:os';
import { basename } from 'node:path';
import type { Command } from 'commander';
import type { Latchkey, Lock } from '@latchkey/sdk';
import { CliError } from '../../cli-error.js';
import { EXIT_CODE } from '../../exit-code.js';
import { userName } from '../../client/user-name.js';
import { isKeeper } from '../../command-runner/lock-keeper.js';
import type { Output } from '../../output/output.js';
import { noteHolderLater, rethrowWithHolder } from './lock-holder.js';
import { acquirerOf, lockKindOptions, type LockKindFlags } from './lock-kind.js';
import { addRunnerArguments, runLockedCommand } from './locked-command.js';

const MAX_COMMAND_NAME_CHARACTERS = 200;

export function addLockCommand(program: Command, output: Output): void {
  const lockCommand = program.command('lock');
  for (const option of lockKindOptions()) lockCommand.addOption(option);
  addRunnerArguments(lockCommand.argument('<name>', 'lock name'))
    .summary('run a command while holding a lock')
    .description(
      'Runs a command while holding a lock, and exits with its status. The lock is held until all of its processes have exited. ' +
        'The command gets LATCHKEY_FENCING_TOKEN and ' +
        'LATCHKEY_LOCK_NAME in its environment, and is stopped when the lock is lost (exit code 6). ' +
        'Exits with 4 if the lock is not acquired in time. ' +
        'Every caller runs the command in turn: for the same crontab line on several hosts, use "latchkey once".',
    )
    .action(async (name: string, words: readonly string[], flags: LockKindFlags, command: Command) => {
      const acquire = acquirerOf(name, flags);
      const names = [name, ...(flags.also ?? [])];
      await runLockedCommand(command, output, { name, words, failsIfStopped: false }, async (latchkey, wait, run) => {
        const cancelNote = noteHolderLater(latchkey, names, output);
        const owner = {
          host: hostname(),
          user: userName(),
          pid: isKeeper() ? process.ppid : process.pid,
          command: commandName(words),
        };
        const lock = await acquire(latchkey, { ...wait, owner })
          .finally(cancelNote)
          .catch((error: unknown) => rethrowWithHolder(error, latchkey, names));
        try {
          const status = await run(lock);
          if (status === EXIT_CODE.ok) await confirmHeld(latchkey, names, lock);
          return status;
        } finally {
          // An unconfirmed release must not hide the command's exit status. The session ends with this process anyway.
          await lock[Symbol.asyncDispose]();
        }
      });
    });
}

/** The notice of a forced release may still be on its way. If no node responds, the lease vouches for the lock. @throws CliError (lost) */
async function confirmHeld(latchkey: Latchkey, names: readonly string[], lock: Lock): Promise<void> {
  const confirm = async (name: string): Promise<void> => {
    const state = await latchkey
      .lock(name)
      .inspect()
      .catch(() => null);
    if (state === null || state.more === true) return;
    if (state.holders.every((holder) => holder.fencingToken !== lock.fencingToken))
      throw new CliError(EXIT_CODE.lost, `lost the lock ${name} before the command's end was seen`);
  };
  await Promise.all(names.map(confirm));
  // A role without `read` is refused, but has the notice by now.
  lock.assertHeld();
}

/** The command's name for the lock's owner, which other clients can read. Arguments are omitted: they may be secret or very long. */
function commandName([command = '']: readonly string[]): string {
  return basename(command).slice(0, MAX_COMMAND_NAME_CHARACTERS);
}
