import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../cli-error.js';
import type { NodeState } from './cluster-state.js';
import type { DatabaseStarter, RunningDatabase } from './embedded-database.js';
import type { LogNotice } from './log-notices.js';
import { identityOf, signalProcess } from './process-identity.js';
import { RestartDelay } from './restart-delay.js';

export type SupervisedDatabaseOptions = {
  readonly dataDirectory: string;
  readonly startDatabase: DatabaseStarter;
  readonly log: (line: string) => void;
  /** The server came or went. */
  readonly changed: () => void;
  readonly notice: (notice: LogNotice) => void;
  /** It runs again under another URL: somebody has removed its data, and the new one has a password of its own. */
  readonly replaced: () => void;
};

/**
 * The Postgres of one node of `up`. When it ends by itself (no memory, no space) it is started again on the same port: its
 * node runs on meanwhile, and looks for it there.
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

  /** Null before it has run. Stays the same as long as its data does. */
  get url(): string | null {
    return this.#url;
  }

  /** @throws when it does not start this first time */
  async start(): Promise<void> {
    const starting = this.#startServer();
    this.#available = starting;
    await starting;
  }

  /** After a first start that failed: `available` resolves when another one has not. */
  startLater(error: unknown): void {
    this.#available = this.#startAgain(0, doesNotStart(error));
  }

  /** Resolves when it runs, however often it has to be tried, or is told to stop. */
  async available(): Promise<void> {
    await this.#available;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    // One that is just starting has to be up before it can be told to stop.
    await this.#available?.catch(() => undefined);
    await this.#running?.stop();
    this.#running = null;
  }

  /** The immediate shutdown: the only one that is quick and still takes the server's own children along. */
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

  /** What is wrong is told once, and again when it is something else. */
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
