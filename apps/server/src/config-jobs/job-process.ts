import { fork, type ChildProcess } from 'node:child_process';
import type { JobName } from '@latchkey/config/jobs';
import { wireError } from '@latchkey/node-service';
import type { JobMessage, JobReply } from './config-jobs.worker.js';

/** The worker's file. The path resolves both from this file and from a chunk of the bundle. */
export const WORKER_FILE: URL = new URL('../config-jobs/config-jobs.worker.js', import.meta.url);
/** A backstop for a process that does not enforce its own time limit, such as one that was stopped. */
const MAX_SILENCE_MS = 120_000;

export type ProcessReply<Name extends JobName> = JobReply<Name> | { readonly type: 'outOfMemory' };

export const processFailure = (cause: string): Error =>
  wireError('OVERLOADED', `the process for schemas and files is not available: ${cause}; retry later`);

/** Runs one job at a time. */
export interface JobProcess {
  readonly isAlive: boolean;
  /** @throws WireError if the process cannot start, or is ended from outside */
  run<Name extends JobName>(message: JobMessage & { readonly name: Name }): Promise<ProcessReply<Name>>;
  end(): void;
}

/**
 * Runs jobs in a child process. A worker thread would not do, because the node's `--max-old-space-size` overrides a
 * thread's heap limit.
 */
export class ForkedProcess implements JobProcess {
  private readonly child: ChildProcess;
  private settle: ((reply: ProcessReply<JobName> | Error) => void) | null = null;
  private failure: Error | null = null;

  constructor(heapMib: number, file: URL = WORKER_FILE) {
    this.child = fork(file, {
      execArgv: [`--max-old-space-size=${heapMib}`, '--max-semi-space-size=4'],
      env: { ...process.env, NODE_OPTIONS: '' },
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    this.child.on('message', (reply: JobReply<JobName>) => this.settle?.(reply));
    this.child.on('error', (error) => this.fail(error.message));
    this.child.on('exit', (code, signal) => {
      // V8 aborts when the heap is full. Windows has no signals, and gives the code that a shell would.
      if (signal === 'SIGABRT' || signal === 'SIGTRAP' || code === 134) this.settle?.({ type: 'outOfMemory' });
      this.fail(`it ended with ${signal ?? code}`);
    });
    this.child.unref();
    this.child.channel?.unref();
  }

  get isAlive(): boolean {
    return this.failure === null;
  }

  run<Name extends JobName>(message: JobMessage & { readonly name: Name }): Promise<ProcessReply<Name>> {
    return new Promise((resolve, reject) => {
      if (this.failure !== null) return reject(this.failure);
      const timer = setTimeout(() => this.end(), MAX_SILENCE_MS);
      this.settle = (reply) => {
        clearTimeout(timer);
        this.settle = null;
        if (reply instanceof Error) reject(reply);
        // The worker replies with the result of the job that it was given.
        else resolve(reply as ProcessReply<Name>);
      };
      // A failure to send is followed by `error` or `exit`, which tell the cause.
      if (this.child.connected) this.child.send(message, () => undefined);
    });
  }

  end(): void {
    this.child.kill('SIGKILL');
    this.fail('it was stopped');
  }

  private fail(cause: string): void {
    this.failure ??= processFailure(cause);
    this.settle?.(this.failure);
  }
}
