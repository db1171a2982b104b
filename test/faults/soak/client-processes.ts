import { fork, type ChildProcess, type ForkOptions } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { join } from 'node:path';
import type { ClientRole } from './client-host.js';
import type { Tallied, Tally } from './tally.js';

/** Starts the client processes of a soak, and adds their reports to its tally. They end with the run. */
export class ClientProcesses {
  private readonly log: number;

  constructor(
    private readonly out: string,
    private readonly endpoints: readonly string[],
    private readonly tally: Tally,
    private readonly signal: AbortSignal,
  ) {
    this.log = openSync(join(out, 'clients.log'), 'w');
  }

  start(role: ClientRole, options: ForkOptions): ChildProcess {
    const { signal, tally, log } = this;
    const child = fork(new URL('./client-host.js', import.meta.url), [role, this.out, ...this.endpoints], {
      execArgv: [],
      stdio: ['ignore', log, log, 'ipc'],
      signal,
      killSignal: 'SIGKILL',
      ...options,
    });
    child.on('message', (tallied: Tallied) => tally.add(tallied));
    child.on('error', (error) => tally.check(signal.aborted, `a ${role} failed: ${error.message}`));
    return child;
  }

  /** Runs a client that ends by itself. */
  async run(role: ClientRole, options: ForkOptions = {}): Promise<void> {
    const child = this.start(role, options);
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    if (child.killed) throw new Error(`a ${role} did not end in time`);
    // Ctrl-C reaches the children too.
    const isExpected = code === 0 || signal === 'SIGINT' || (signal === 'SIGKILL' && role !== 'closed visitor');
    this.tally.check(isExpected, `a ${role} ended by itself with ${signal ?? code}; see clients.log`);
  }
}
