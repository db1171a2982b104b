import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Latchkey } from '@latchkey/sdk';

const POLL_MS = 5;

/** Drives a workload: each worker repeats its step, one at a time, until the load is stopped. */
export class Load {
  /** What the steps have thrown. A worker continues after a failure. */
  readonly failures: unknown[] = [];
  protected isPaused = false;
  private readonly workers: Promise<void>[] = [];
  private busyCount = 0;
  private isRunning = true;

  /** @param clients closed when the load ends */
  constructor(protected readonly clients: Latchkey[] = []) {}

  /** Starts a worker. `step` gets the number of its earlier calls. */
  repeat(step: (count: number) => Promise<unknown>, pauseMs: () => number = () => 0): void {
    this.workers.push(this.work(step, pauseMs));
  }

  /** Starts no steps until `resume`, and waits for those in flight. @throws the first failure */
  async quiet(): Promise<void> {
    this.isPaused = true;
    while (this.busyCount > 0) await pause(POLL_MS);
    this.throwFailure();
  }

  resume(): void {
    this.isPaused = false;
  }

  /** Waits for the steps in flight, then closes the clients. */
  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.workers);
    await this[Symbol.asyncDispose]();
  }

  /** Closes the clients at once, which fails the steps in flight. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.clients.splice(0).map((client) => client.close()));
    await Promise.all(this.workers);
  }

  protected throwFailure(): void {
    if (this.failures.length > 0) throw this.failures[0];
  }

  private async work(step: (count: number) => Promise<unknown>, pauseMs: () => number): Promise<void> {
    let count = 0;
    while (this.isRunning) {
      if (this.isPaused) {
        await pause(POLL_MS);
        continue;
      }
      this.busyCount += 1;
      await step(count).catch((error: unknown) => this.failures.push(error));
      this.busyCount -= 1;
      count += 1;
      // A step that fails at once must not starve the event loop.
      if (pauseMs() > 0 || this.failures.length > 0) await pause(pauseMs());
    }
  }
}

/** Connects `count` clients, each with the endpoints rotated by one more. */
export function connectSpread(
  endpoints: readonly string[],
  count: number,
  requestTimeoutMs: number,
  sessionTtlMs?: number,
): Promise<Latchkey[]> {
  return Promise.all(
    Array.from({ length: count }, (_, position) => {
      const first = position % endpoints.length;
      return connect({
        endpoints: [...endpoints.slice(first), ...endpoints.slice(0, first)],
        requestTimeoutMs,
        ...(sessionTtlMs !== undefined && { sessionTtlMs }),
      });
    }),
  );
}
