import type { ChildProcess } from 'node:child_process';
import { spawnCommand } from './spawn-command.js';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { codeOf } from '@latchkey/text';
import { signalExitCode } from '../processes/interrupt.js';
import { CliError, messageOf } from '../cli-error.js';
import { EXIT_CODE } from '../exit-code.js';
import { GroupSignalProbe } from './group-signal-probe.js';
import { hasControllingTerminal, inheritedStdio } from './inherited-files.js';
import { JOB_CONTROL_SIGNALS, onSignals, suspendSelf } from './job-control.js';
import { RunningCommand } from './running-command.js';
import { startWatchdog } from './watchdog.js';

const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGALRM'];
const FORWARDED: readonly NodeJS.Signals[] = [...STOP_SIGNALS, 'SIGUSR1', 'SIGUSR2'];
/** Scans are frequent after an event (start, signal, exit) and then back off. */
const MIN_SCAN_INTERVAL_MS = 20;
const MAX_SCAN_INTERVAL_MS = 500;
const REPORT_CHILDREN_AFTER_MS = 1_000;

export type GuardedCommand = {
  readonly command: string;
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** On abort all of the command's processes get SIGTERM, and SIGKILL after `killAfterMs`. */
  readonly stop: AbortSignal;
  readonly killAfterMs: number;
  /** Gives 128 + n for a command that exits with 0 after signal n has told it to stop. Default: false. */
  readonly failsIfStopped?: boolean;
  /** Whether to wait for processes that outlive a command that exited by itself. Default: true. */
  readonly waitForChildren?: boolean;
  /** Called once if that wait lasts a second. */
  readonly onWaiting?: (pids: readonly number[]) => void;
};

/**
 * Runs a command with this process's terminal, files and signals, until it and all of its descendants have exited.
 * @returns the command's exit status, 128 + n after signal n
 * @throws CliError when it cannot be run
 */
export async function runGuarded(guarded: GuardedCommand): Promise<number> {
  if (guarded.stop.aborted) return signalExitCode('SIGTERM');
  const guard = new Guard(guarded);
  try {
    return await guard.run();
  } finally {
    guard.close();
  }
}

class Guard {
  /** Node creates a process group only together with a session, which would cost the command its terminal. */
  readonly #hasOwnGroup = process.platform !== 'win32' && !hasControllingTerminal();
  readonly #watchdog = startWatchdog();
  readonly #cleanups: (() => void)[] = [this.#watchdog.close];
  #running: RunningCommand | null = null;
  #probe: GroupSignalProbe | null = null;
  #scanIntervalMs = MIN_SCAN_INTERVAL_MS;
  #suspendSignal: NodeJS.Signals | null = null;
  #stopSignal: NodeJS.Signals | null = null;
  #isInterrupted = false;
  #isKilling = false;
  #hasReportedChildren = false;
  #wake = (): void => undefined;

  constructor(private readonly options: GuardedCommand) {}

  async run(): Promise<number> {
    // Before the spawn: an early signal would otherwise terminate this process alone.
    this.#handleSignals();
    // The name is unique, so that nested wrappers each keep their marker.
    const marker = `_LATCHKEY_RUN_${randomBytes(8).toString('hex')}`;
    const child = this.#spawn(marker);
    if (child.pid === undefined) throw cannotRun(this.options.command, (await once(child, 'error'))[0]);
    const running = (this.#running = new RunningCommand(child, child.pid, marker, this.#hasOwnGroup));
    this.#watchdog.watch(running.targets([]));
    // From here on an error is a signal that we may not send, as to a setuid command.
    child.on('error', () => undefined).once('exit', () => this.#scanNow());
    const stop = (): void => this.#stop(running);
    this.options.stop.addEventListener('abort', stop);
    this.#cleanups.push(() => this.options.stop.removeEventListener('abort', stop));
    await this.#waitForAll(running);
    // Ctrl-C reaches both processes at once, and Node may report the command's exit before its own signal.
    if (this.options.failsIfStopped === true && (await this.#probe?.reachedGroup()) === true)
      this.#stopSignal ??= 'SIGINT';
    if (child.exitCode === 0 && this.#stopSignal !== null) return signalExitCode(this.#stopSignal);
    return child.exitCode ?? signalExitCode(child.signalCode ?? 'SIGKILL');
  }

  close(): void {
    this.#running = null;
    for (const cleanup of this.#cleanups) cleanup();
  }

  #spawn(marker: string): ChildProcess {
    const { command, args, environment } = this.options;
    try {
      return spawnCommand(command, args, {
        env: { ...environment, [marker]: '1' },
        stdio: inheritedStdio(),
        detached: this.#hasOwnGroup,
      });
    } catch (error) {
      throw cannotRun(command, error);
    }
  }

  async #waitForAll(running: RunningCommand): Promise<void> {
    const { waitForChildren = true, onWaiting } = this.options;
    let exitedAtMs: number | null = null;
    for (;;) {
      if (this.#isKilling) running.kill('SIGKILL');
      const members = running.processes();
      this.#watchdog.watch(running.targets(members));
      if (running.isSuspended(members)) this.#suspend();
      if (running.hasExited) {
        if (members.length === 0 || !(waitForChildren || this.#isInterrupted)) return;
        exitedAtMs ??= performance.now();
        if (!this.#hasReportedChildren && performance.now() - exitedAtMs >= REPORT_CHILDREN_AFTER_MS) {
          this.#hasReportedChildren = true;
          onWaiting?.(members.map(({ pid }) => pid));
        }
      }
      await this.#pause();
    }
  }

  /** The shell watches only this process. It stops last, because an editor first restores the terminal. */
  #suspend(): void {
    if (this.#suspendSignal === null || this.options.stop.aborted) return;
    suspendSelf(this.#suspendSignal);
    this.#suspendSignal = null;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#scanIntervalMs);
      this.#scanIntervalMs = Math.min(this.#scanIntervalMs * 1.25, MAX_SCAN_INTERVAL_MS);
      this.#wake = (): void => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #scanNow(): void {
    this.#scanIntervalMs = MIN_SCAN_INTERVAL_MS;
    this.#wake();
  }

  #stop(running: RunningCommand): void {
    this.#isInterrupted = true;
    const timer = setTimeout(() => {
      this.#isKilling = true;
      this.#scanNow();
    }, this.options.killAfterMs);
    this.#cleanups.push(() => clearTimeout(timer));
    running.kill('SIGTERM');
    running.kill('SIGCONT');
    this.#scanNow();
  }

  #handleSignals(): void {
    if (this.options.failsIfStopped === true) this.#on(STOP_SIGNALS, (signal) => (this.#stopSignal ??= signal));
    if (process.platform === 'win32') {
      // The console delivers these to the command itself.
      this.#on(['SIGINT', 'SIGBREAK'], () => undefined);
      this.#on(['SIGTERM', 'SIGHUP'], (signal) => this.#running?.kill(signal));
      return;
    }
    const probe = (this.#probe = this.#hasOwnGroup ? null : new GroupSignalProbe());
    this.#cleanups.push(() => probe?.close());
    this.#on(FORWARDED, (signal) => void this.#forward(signal, probe));
    if (this.#hasOwnGroup) this.#on(['SIGCONT', 'SIGWINCH'], (signal) => this.#running?.forward(signal, false));
    this.#on(JOB_CONTROL_SIGNALS, (signal) => {
      if (this.#hasOwnGroup) return;
      this.#suspendSignal = signal;
      this.#scanNow();
    });
  }

  async #forward(signal: NodeJS.Signals, probe: GroupSignalProbe | null): Promise<void> {
    this.#isInterrupted = true;
    const reachedGroup = (await probe?.reachedGroup()) ?? false;
    // A shell starts background jobs with SIGINT ignored, so Ctrl-C alone would never end the wait for them.
    if (signal === 'SIGINT' && this.#hasReportedChildren) this.#running?.kill('SIGTERM');
    else this.#running?.forward(signal, reachedGroup);
    this.#scanNow();
  }

  #on(signals: readonly NodeJS.Signals[], listener: (signal: NodeJS.Signals) => void): void {
    this.#cleanups.push(onSignals(signals, listener));
  }
}

function cannotRun(command: string, error: unknown): CliError {
  if (codeOf(error) === 'ENOENT') return new CliError(EXIT_CODE.commandNotFound, `command not found: ${command}`);
  return new CliError(EXIT_CODE.notExecutable, `cannot run "${command}": ${messageOf(error)}`);
}
