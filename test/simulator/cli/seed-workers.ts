import { fork, type ChildProcess } from 'node:child_process';
import { WORKER_FLAG } from './arguments.js';
import type { SeedOutcome } from './seed-run.js';

/**
 * Runs create much medium-lived garbage, so the young generation is large. With a worker on every core, GC threads
 * would only compete with each other. Stack traces are off because errors are routine; run a single seed to get them.
 */
const NODE_FLAGS = ['--max-semi-space-size=32', '--single-threaded-gc', '--stack-trace-limit=0'];

export type SeedWorkersOptions = {
  /** The script that each worker runs. */
  readonly script: string;
  readonly words: readonly string[];
  readonly jobs: number;
  /** Called for every outcome, in seed order. Returning false stops the sweep. */
  readonly onOutcome: (outcome: SeedOutcome) => boolean;
};

/** Runs the seeds from `first` to `last` on a pool of child processes. */
export class SeedWorkers {
  private readonly outcomes = new Map<number, SeedOutcome>();
  private readonly runningSeeds = new Map<ChildProcess, number>();
  private nextSeed: number;
  private nextToReport: number;
  private isEnded = false;

  constructor(
    private readonly seeds: { readonly first: number; readonly last: number },
    private readonly options: SeedWorkersOptions,
  ) {
    this.nextSeed = seeds.first;
    this.nextToReport = seeds.first;
  }

  /** @throws Error if a worker exits abnormally */
  async run(): Promise<void> {
    await Promise.all(Array.from({ length: this.options.jobs }, () => this.work()));
  }

  private work(): Promise<void> {
    const { script, words } = this.options;
    const worker = fork(script, [...words, WORKER_FLAG], { execArgv: NODE_FLAGS });
    return new Promise((resolve, reject) => {
      worker.on('message', (outcome) => {
        // The cast is safe: only `serveSeeds` sends on this channel.
        this.take(outcome as SeedOutcome);
        this.give(worker);
      });
      worker.on('error', reject);
      worker.on('exit', (code, signal) => {
        if (code === 0) resolve();
        else
          reject(new Error(`a worker ended with ${signal ?? code} in seed ${this.runningSeeds.get(worker) ?? 'none'}`));
      });
      this.give(worker);
    });
  }

  private give(worker: ChildProcess): void {
    if (this.isEnded || this.nextSeed > this.seeds.last) {
      worker.disconnect();
      return;
    }
    worker.send(this.nextSeed);
    this.runningSeeds.set(worker, this.nextSeed);
    this.nextSeed += 1;
  }

  private take(outcome: SeedOutcome): void {
    this.outcomes.set(outcome.seed, outcome);
    for (let next = this.outcomes.get(this.nextToReport); next !== undefined && !this.isEnded;) {
      this.outcomes.delete(this.nextToReport);
      this.nextToReport += 1;
      this.isEnded = !this.options.onOutcome(next);
      next = this.outcomes.get(this.nextToReport);
    }
  }
}
