// What `lock` and `once` share: their flags, and the running of a command under a lock.
import type { Command } from 'commander';
import { MAX_LEASE_TTL_MS } from '@latchkey/contracts';
import type { Latchkey, Lock } from '@latchkey/sdk';
import { listenForInterrupt } from '../../processes/interrupt.js';
import { withClient } from '../../client/with-client.js';
import { CliError, messageOf } from '../../cli-error.js';
import { runGuarded, type GuardedCommand } from '../../command-runner/guarded-command.js';
import { hasControllingTerminal } from '../../command-runner/inherited-files.js';
import { isKeeper, runInJob, runWithKeeper } from '../../command-runner/lock-keeper.js';
import { parseDurationMs } from '../../duration.js';
import { EXIT_CODE } from '../../exit-code.js';
import type { Output } from '../../output/output.js';
import { globalOptions } from '../../client/global-options.js';
import { defaultKillAfterMs, lockEnd } from './lock-end.js';

type RunnerFlags = {
  readonly ttl: string;
  readonly waitTimeout?: string;
  readonly killAfter?: string;
  readonly waitChildren: boolean;
};

type LockedCommand = { readonly name: string; readonly words: readonly string[]; readonly failsIfStopped: boolean };

/** Acquires the lock, passes it to `run`, releases it, and returns the exit status. */
export type LockedWork = (
  latchkey: Latchkey,
  wait: { readonly waitMs?: number; readonly signal: AbortSignal },
  run: (lock: Lock) => Promise<number>,
) => Promise<number>;

export function addRunnerArguments(command: Command): Command {
  return command
    .argument('<command...>', 'command to run, after "--"')
    .option('--ttl <duration>', 'lease TTL: the lock expires this long after the last renewal', '10s')
    .option('--wait-timeout <duration>', 'maximum wait for the lock; 0s fails at once (default: no limit)')
    .option(
      '--kill-after <duration>',
      'grace period between SIGTERM and SIGKILL when the lock is lost (default: 1s, or a quarter of --ttl if that is less)',
    )
    .option('--no-wait-children', 'release when the command exits, even if it leaves background processes')
    .usage('<name> [options] -- <command...>');
}

export async function runLockedCommand(
  command: Command,
  output: Output,
  { name, words, failsIfStopped }: LockedCommand,
  work: LockedWork,
): Promise<void> {
  const flags = command.opts<RunnerFlags>();
  const options = globalOptions(command);
  const sessionTtlMs = parseDurationMs(flags.ttl, MAX_LEASE_TTL_MS);
  const wait = flags.waitTimeout === undefined ? {} : { waitMs: parseDurationMs(flags.waitTimeout) };
  const killAfterMs =
    flags.killAfter === undefined ? defaultKillAfterMs(sessionTtlMs) : parseDurationMs(flags.killAfter);
  const onWaiting = (pids: readonly number[]): void =>
    output.note(`latchkey: holding ${name} until the command's remaining processes exit (pid ${pids.join(', ')})`);
  if (hasControllingTerminal()) return output.exitWith(await runWithKeeper(onWaiting));
  const interrupt = listenForInterrupt();
  const run = (lock: Lock): Promise<number> => {
    const running = runHolding(lock, words, {
      ttlMs: sessionTtlMs,
      killAfterMs,
      waitForChildren: flags.waitChildren,
      failsIfStopped,
      onWaiting,
    });
    // The command runner handles signals from here on. Removing our listener earlier would leave a moment without one.
    interrupt.stopListening();
    return running;
  };
  try {
    const { signal } = interrupt;
    const status = await withClient(options, (latchkey) => work(latchkey, { ...wait, signal }, run), {
      sessionTtlMs,
      signal,
    });
    output.exitWith(status);
  } catch (error) {
    const exitCode = interrupt.exitCode();
    if (exitCode === null || error instanceof CliError) throw error;
    output.exitWith(exitCode);
  } finally {
    interrupt.stopListening();
  }
}

async function runHolding(
  lock: Lock,
  words: readonly string[],
  options: { readonly ttlMs: number } & Pick<
    GuardedCommand,
    'killAfterMs' | 'waitForChildren' | 'failsIfStopped' | 'onWaiting'
  >,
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
    // After this process was stopped, the command's exit may be seen before any timer.
    lock.assertHeld();
    return status;
  } finally {
    stopWatching();
  }
}
