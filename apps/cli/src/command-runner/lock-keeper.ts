// A shell suspends a job as a whole, and a suspended process cannot renew a lock. So on a terminal the CLI runs twice:
// the job runs the command, and the keeper, in a session of its own, holds the lock.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { CliError } from '../cli-error.js';
import { signalExitCode } from '../processes/interrupt.js';
import { EXIT_CODE } from '../exit-code.js';
import { signalProcess } from '../processes/process-identity.js';
import { runGuarded, type GuardedCommand } from './guarded-command.js';
import { inheritedStdio } from './inherited-files.js';
import { onSignals, suspendSelf } from './job-control.js';
import { startWatchdog } from './watchdog.js';

const KEEPER_VARIABLE = '_LATCHKEY_LOCK_KEEPER';
const INTERRUPTS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];
const WAKE_INTERVAL_MS = 50;

type KeeperMessage = Omit<GuardedCommand, 'stop' | 'onWaiting'> | 'stop';

export const isKeeper = (): boolean => process.env[KEEPER_VARIABLE] === '1' && process.connected;

/** In the keeper: like `runGuarded`, but the job runs the command. */
export async function runInJob({ stop, ...command }: Omit<GuardedCommand, 'onWaiting'>): Promise<number> {
  if (stop.aborted) return signalExitCode('SIGTERM');
  const job = process.ppid;
  const send = (message: KeeperMessage): void => void process.send?.(message);
  let waker: NodeJS.Timeout | undefined;
  const stopJob = (): void => {
    send('stop');
    // Repeated, because the job may be just about to suspend itself.
    waker = setInterval(() => signalProcess(job, 'SIGCONT'), WAKE_INTERVAL_MS);
    signalProcess(job, 'SIGCONT');
  };
  const stopIgnoring = onSignals(INTERRUPTS, () => undefined);
  stop.addEventListener('abort', stopJob);
  try {
    send({ ...command, environment: { ...command.environment, [KEEPER_VARIABLE]: undefined } });
    return Number((await once(process, 'message'))[0]);
  } finally {
    clearInterval(waker);
    stop.removeEventListener('abort', stopJob);
    stopIgnoring();
  }
}

/**
 * In the job: starts the keeper with the same arguments, and runs the command when the keeper has the lock.
 * @returns the keeper's exit status
 */
export async function runWithKeeper(onWaiting: (pids: readonly number[]) => void): Promise<number> {
  const watchdog = startWatchdog();
  const keeper = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], {
    env: { ...process.env, [KEEPER_VARIABLE]: '1' },
    stdio: [...inheritedStdio(), 'ipc'],
    detached: true,
  });
  if (keeper.pid !== undefined) watchdog.watch([keeper.pid]);
  const stop = new AbortController();
  const stopForwarding = forwardSignals(keeper, stop);
  let outcome: Promise<PromiseSettledResult<number>[]> = Promise.resolve([]);
  let isRunning = false;
  const report = (status: number): void => {
    isRunning = false;
    keeper.send(status, () => undefined);
  };
  keeper.on('message', (message: KeeperMessage) => {
    if (message === 'stop') return stop.abort();
    isRunning = true;
    const running = runGuarded({ ...message, stop: stop.signal, onWaiting });
    stopForwarding();
    running.then(report, () => report(EXIT_CODE.failure));
    outcome = Promise.allSettled([running]);
  });
  try {
    await once(keeper, 'exit');
  } finally {
    watchdog.close();
    stopForwarding();
  }
  const isLost = isRunning;
  stop.abort();
  const [result] = await outcome;
  if (result?.status === 'rejected') throw result.reason;
  if (isLost) throw new CliError(EXIT_CODE.lost, 'the process that renewed the lock has exited; stopped the command');
  return keeper.exitCode ?? signalExitCode(keeper.signalCode ?? 'SIGKILL');
}

/** Until the command starts, the keeper shares the job's signals: a suspended waiter must not take the lock and keep it. */
function forwardSignals(keeper: ChildProcess, stop: AbortController): () => void {
  return onSignals([...INTERRUPTS, 'SIGTSTP'], (signal) => {
    if (signal === 'SIGTSTP') {
      keeper.kill('SIGSTOP');
      suspendSelf(signal);
      keeper.kill('SIGCONT');
    } else {
      stop.abort();
      keeper.kill(signal);
    }
  });
}
