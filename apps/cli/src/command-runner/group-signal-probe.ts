import { spawn, type ChildProcess } from 'node:child_process';

const SCRIPT = 'trap exit INT TERM HUP QUIT USR1 USR2 ALRM; trap "" TSTP TTIN TTOU; while read -r _; do echo; done';

/**
 * Tells a signal sent to our whole process group (Ctrl-C) from one sent to this process alone (`kill`), which Node does not
 * report. Forwarding the former would deliver it twice, and many programs abort their cleanup on a second Ctrl-C.
 * The probe is a shell in our group that exits on any such signal: if it still responds, the group was not signalled.
 */
export class GroupSignalProbe {
  #isClosed = false;
  readonly #pending: ((reachedGroup: boolean) => void)[] = [];
  #shell: ChildProcess = this.#start();

  /** Call once for each signal received. */
  async reachedGroup(): Promise<boolean> {
    const shell = this.#shell;
    if (shell.pid === undefined) return false;
    const hasExited = shell.exitCode !== null || shell.signalCode !== null;
    const reached =
      hasExited ||
      (await new Promise<boolean>((resolve) => {
        this.#pending.push(resolve);
        shell.stdin?.write('\n');
      }));
    if (reached && shell === this.#shell && !this.#isClosed) this.#shell = this.#start();
    return reached;
  }

  close(): void {
    this.#isClosed = true;
    this.#shell.kill('SIGKILL');
  }

  #start(): ChildProcess {
    const shell = spawn('/bin/sh', ['-c', SCRIPT, 'signal-probe'], { env: {}, stdio: ['pipe', 'pipe', 'ignore'] });
    const settle = (reached: boolean): void => this.#pending.splice(0).forEach((resolve) => resolve(reached));
    shell.on('error', () => settle(false)).on('exit', () => settle(true));
    shell.stdin.on('error', () => undefined);
    shell.stdout.on('data', () => settle(false));
    return shell;
  }
}
