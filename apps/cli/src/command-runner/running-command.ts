import { execFile, type ChildProcess } from 'node:child_process';
import { signalProcess } from '../processes/process-identity.js';
import { listProcesses, type ProcessEntry } from './process-table.js';
import { ProcessTree } from './process-tree.js';

const TERMINATING: ReadonlySet<NodeJS.Signals> = new Set(['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']);

/** Delivers signals to a command and its descendants, once each. */
export class RunningCommand {
  readonly #tree: ProcessTree;
  readonly #group: number | undefined;

  constructor(
    private readonly child: ChildProcess,
    private readonly pid: number,
    marker: string,
    private readonly hasOwnGroup: boolean,
  ) {
    this.#tree = new ProcessTree(pid, marker);
    this.#group = hasOwnGroup ? pid : listProcesses().find((entry) => entry.pid === process.pid)?.group;
  }

  get hasExited(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  processes(): readonly ProcessEntry[] {
    return this.#tree.scan();
  }

  /** Arguments for kill(2). A group is preferred, because it includes what was forked since the scan. */
  targets(members: readonly ProcessEntry[]): readonly number[] {
    const targets = members.map(({ pid, group }) => (this.hasOwnGroup && group === this.pid ? -group : pid));
    // Also where the process table hides the command.
    if (!this.hasExited) targets.unshift(this.hasOwnGroup ? -this.pid : this.pid);
    return [...new Set(targets)];
  }

  /** Signals every process of the command. */
  kill(signal: NodeJS.Signals): void {
    if (process.platform !== 'win32') return this.#send(this.processes(), signal);
    if (this.hasExited || signal === 'SIGCONT') return;
    // Windows has neither process groups nor a termination signal that a program can handle.
    execFile('taskkill', ['/pid', String(this.pid), '/T', '/F'], (error) => {
      if (error !== null) this.child.kill();
    });
  }

  /** Forwards a signal that this process received. */
  forward(signal: NodeJS.Signals, reachedGroup: boolean): void {
    const members = this.processes();
    if (!reachedGroup)
      this.#send(
        members.filter(({ group }) => group === this.#group),
        signal,
      );
    if (!TERMINATING.has(signal)) return;
    // A process in another group is the command's to stop, as long as the command is there to do it.
    const outside = new Set(members.filter(({ group }) => group !== this.#group).map(({ pid }) => pid));
    const signalOutside = (): void =>
      this.#send(
        this.processes().filter(({ pid }) => outside.has(pid)),
        signal,
      );
    if (this.hasExited) signalOutside();
    else if (reachedGroup && outside.has(this.pid)) this.child.kill(signal);
    else if (outside.size > 0 && signal !== 'SIGHUP') this.child.once('exit', signalOutside);
  }

  /** Whether the command is stopped or, after it has exited, a process that it left. */
  isSuspended(members: readonly ProcessEntry[]): boolean {
    return members.some(({ pid, isStopped }) => isStopped && (pid === this.pid || this.hasExited));
  }

  #send(members: readonly ProcessEntry[], signal: NodeJS.Signals): void {
    for (const target of this.targets(members)) signalProcess(target, signal);
  }
}
