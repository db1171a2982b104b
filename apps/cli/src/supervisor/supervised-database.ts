import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../cli-error.js';
import type { NodeState } from './cluster-state.js';
import type { DatabaseStarter, RunningDatabase } from './embedded-database.js';
import type { LogNotice } from './log-notices.js';
import { identityOf, signalProcess } from '../processes/process-identity.js';
import { RestartDelay } from './restart-delay.js';

export type SupervisedDatabaseOptions = {
  readonly dataDirectory: string;
  readonly startDatabase: DatabaseStarter;
  readonly log: (line: string) => void;
  /** Called when the server has started or exited. */
  readonly changed: () => void;
  readonly notice: (notice: LogNotice) => void;
  /** Called when the server restarts with another URL, because its data was deleted and recreated with a new password. */
  readonly replaced: () => void;
};

/**
 * The Postgres of one node of `up`. After a crash it is restarted on the same port, because the node keeps running and reconnects there.
 */
export class SupervisedDatabase {
  readonly #options: SupervisedDatabaseOptions;
  readonly #delay = new RestartDelay();
  readonly #stopping = new AbortController();
  #running: RunningDatabase | null = null;
  #port: number | null = null;
  #url: string | null = null;
  #available: Promise<unknown> | null = null;

  constructor(options: SupervisedDatabaseOptions) {
    this.#options = options;
  }

  get state(): NodeState['postgres'] {
    const identity = this.#running === null ? null : identityOf(this.#running.pid);
    return this.#running === null || identity === null ? null : { ...identity, port: this.#running.port };
  }

  /** Null before the first successful start. It changes only if the data is recreated. */
  get url(): string | null {
    return this.#url;
  }

  /** Starts the server, without retrying. @throws if it does not start */
  async start(): Promise<void> {
    const starting = this.#startServer();
    this.#available = starting;
    await starting;
  }

  /** Retries in the background after `start` has failed. `available` resolves when an attempt succeeds. */
  startLater(error: unknown): void {
    this.#available = this.#startAgain(0, doesNotStart(error));
  }

  /** Resolves when the server is running, or when `stop` has ended the retries. */
  async available(): Promise<void> {
    await this.#available;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    // A start in progress must finish before the server can be stopped.
    await this.#available?.catch(() => undefined);
    await this.#running?.stop();
    this.#running = null;
  }

  /** Requests an immediate shutdown, which unlike SIGKILL also ends the server's children. */
  kill(): void {
    this.#stopping.abort();
    if (this.#running !== null) signalProcess(this.#running.pid, 'SIGQUIT');
  }

  async #startServer(): Promise<RunningDatabase> {
    const { dataDirectory, startDatabase, log, changed, replaced } = this.#options;
    const port = this.#port === null ? {} : { port: this.#port };
    const database = await startDatabase({ dataDirectory, ...port, log });
    const startedAt = performance.now();
    this.#running = database;
    this.#port = database.port;
    const isAnother = this.#url !== null && this.#url !== database.url;
    this.#url = database.url;
    void database.exited.then(() => this.#ended(performance.now() - startedAt));
    changed();
    if (isAnother) replaced();
    return database;
  }

  #ended(ranMs: number): void {
    if (this.#stopping.signal.aborted) return;
    this.#running = null;
    this.#available = this.#startAgain(ranMs, 'its database exited');
    this.#options.changed();
  }

  /** Retries with backoff until the server starts. A problem is reported only if it differs from the previous one. */
  async #startAgain(ranMs: number, firstProblem: string): Promise<void> {
    const { signal } = this.#stopping;
    let problem = firstProblem;
    let told: string | null = null;
    for (let lastRunMs = ranMs; !signal.aborted; lastRunMs = 0) {
      if (problem !== told) this.#options.notice({ level: 'error', message: `${problem}; retrying` });
      told = problem;
      await delay(this.#delay.next(lastRunMs), undefined, { signal }).catch(() => undefined);
      if (signal.aborted) return;
      try {
        await this.#startServer();
        return;
      } catch (error) {
        problem = doesNotStart(error);
      }
    }
  }
}

const doesNotStart = (error: unknown): string => `its database does not start: ${messageOf(error)}`;
