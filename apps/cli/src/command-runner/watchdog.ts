import { spawn } from 'node:child_process';

/** Remembers the last line. Its input ends when the process that holds the pipe dies. */
const SCRIPT = 'while read -r line; do targets=$line; done; kill -s KILL -- $targets';

export type Watchdog = {
  /** Replaces the pids to kill; a negative one is a process group. */
  readonly watch: (targets: readonly number[]) => void;
  readonly close: () => void;
};

/** Kills the command if this process dies without warning (SIGKILL, out of memory). Does nothing without /bin/sh. */
export function startWatchdog(): Watchdog {
  const shell = spawn('/bin/sh', ['-c', SCRIPT, 'command-watchdog'], {
    env: {},
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  shell.on('error', () => undefined);
  shell.stdin.on('error', () => undefined);
  return {
    watch: (targets) => void shell.stdin.write(`${targets.join(' ')}\n`),
    close: () => void (shell.pid !== undefined && shell.kill('SIGKILL')),
  };
}
