import { hostname, userInfo } from 'node:os';
import { basename } from 'node:path';
import type { Command } from 'commander';
import type { Lock } from '@latchkey/sdk';
import { listenForInterrupt } from '../../client/interrupt.js';
import { withClient } from '../../client/with-client.js';
import { CliError, messageOf } from '../../cli-error.js';
import { runGuarded, type GuardedCommand } from '../../command-runner/guarded-command.js';
import { hasControllingTerminal } from '../../command-runner/inherited-files.js';
import { isKeeper, runInJob, runWithKeeper } from '../../command-runner/lock-keeper.js';
import { parseDurationMs } from '../../duration.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../arguments/global-options.js';
import { lockEnd } from './lock-end.js';
import { noteHolderLater, rethrowWithHolder } from './lock-holder.js';
import { acquirerOf, lockKindOptions, type LockKindFlags } from './lock-kind.js';

const MAX_COMMAND_NAME_CHARACTERS = 200;

type LockFlags = LockKindFlags & {
  readonly ttl: string;
  readonly wait?: string;
  readonly killAfter: string;
  readonly waitChildren: boolean;
};

export function addLockCommand(program: Command, output: Output): void {
  const lockCommand = program.command('lock');
  for (const option of lockKindOptions()) lockCommand.addOption(option);
  lockCommand
    .argument('<name>', 'lock name')
    .argument('<command...>', 'command to run, after "--"')
    .option('--ttl <duration>', 'lease TTL: the lock expires this long after the last renewal', '10s')
    .option('--wait <duration>', 'maximum wait for the lock; 0s fails at once (default: no limit)')
    .option('--kill-after <duration>', 'grace period between SIGTERM and SIGKILL when the lock is lost', '1s')
    .option('--no-wait-children', 'release when the command exits, even if it leaves background processes')
    .summary('run a command while holding a lock')
    .description(
      'Runs a command while holding a lock, and exits with its status. The lock is held until all of its processes have exited. ' +
        'The command gets LATCHKEY_FENCING_TOKEN and ' +
        'LATCHKEY_LOCK_NAME in its environment, and is stopped when the lock is lost (exit code 6). ' +
        'Exits with 4 if the lock is not acquired in time.',
    )
    .usage('<name> [options] -- <command...>')
    .action(async (name: string, words: readonly string[], flags: LockFlags, command: Command) => {
      const options = globalOptions(command);
      const sessionTtlMs = parseDurationMs(flags.ttl);
      const wait = flags.wait === undefined ? {} : { waitMs: parseDurationMs(flags.wait) };
      const killAfterMs = parseDurationMs(flags.killAfter);
      const acquire = acquirerOf(name, flags);
      const names = [name, ...(flags.also ?? [])];
      const onWaiting = (pids: readonly number[]): void =>
        output.note(`latchkey: holding ${name} until the command's remaining processes exit (pid ${pids.join(', ')})`);
      if (hasControllingTerminal()) return output.exitWith(await runWithKeeper(onWaiting));
      const interrupt = listenForInterrupt();
      try {
        const status = await withClient(
          options,
          async (latchkey) => {
            const cancelNote = noteHolderLater(latchkey, names, output);
            const owner = {
              host: hostname(),
              user: userName(),
              pid: isKeeper() ? process.ppid : process.pid,
              command: commandName(words),
            };
            const lock = await acquire(latchkey, { ...wait, owner, signal: interrupt.signal })
              .finally(cancelNote)
              .catch((error: unknown) => rethrowWithHolder(error, latchkey, names));
            const running = runHolding(lock, words, {
              ttlMs: sessionTtlMs,
              killAfterMs,
              waitForChildren: flags.waitChildren,
              onWaiting,
            });
            // The command runner handles signals from here on. Removing our listener earlier would leave a moment without one.
            interrupt.stopListening();
            return running;
          },
          { sessionTtlMs, signal: interrupt.signal },
        );
        output.exitWith(status);
      } catch (error) {
        const exitCode = interrupt.exitCode();
        if (exitCode === null || error instanceof CliError) throw error;
        output.exitWith(exitCode);
      } finally {
        interrupt.stopListening();
      }
    });
}

async function runHolding(
  lock: Lock,
  words: readonly string[],
  options: { readonly ttlMs: number } & Pick<GuardedCommand, 'killAfterMs' | 'waitForChildren' | 'onWaiting'>,
): Promise<number> {
  const [command = '', ...args] = words;
  const environment = {
    ...process.env,
    LATCHKEY_FENCING_TOKEN: String(lock.fencingToken),
    LATCHKEY_LOCK_NAME: lock.name,
  };
  const { signal: lost, stopWatching } = lockEnd(lock, options);
  try {
    const status = await (isKeeper() ? runInJob : runGuarded)({ ...options, command, args, environment, stop: lost });
    if (lost.aborted) {
      throw new CliError(EXIT_CODE.lost, `lost the lock ${lock.name}, stopped the command: ${messageOf(lost.reason)}`);
    }
    return status;
  } finally {
    stopWatching();
    // An unconfirmed release must not hide the command's exit status. The session ends with this process anyway.
    await lock[Symbol.asyncDispose]();
  }
}

/** The command's name for the lock's owner, which other clients can read. Arguments are omitted: they may be secret or very long. */
function commandName([command = '']: readonly string[]): string {
  return basename(command).slice(0, MAX_COMMAND_NAME_CHARACTERS);
}

/** A container may run as a user without a name. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.() ?? 'unknown');
  }
}
