import { join } from 'node:path';
import { startEmbeddedPostgres, type EmbeddedPostgres } from '../../../../apps/cli/src/postgres/embedded-postgres.js';
import { freePorts } from '../../../../test/support/launcher/free-ports.js';

/** A Postgres server with the settings of `latchkey up`. It keeps its URL through restarts. */
export class SinglePostgres {
  /** Null while it is down. */
  pid: number | null = null;
  #started: Promise<EmbeddedPostgres> | null = null;

  private constructor(
    private readonly dataDirectory: string,
    private readonly port: number,
  ) {}

  static async create(directory: string): Promise<SinglePostgres> {
    const [port] = await freePorts(1);
    return new SinglePostgres(join(directory, 'postgres'), port);
  }

  /** Starts it unless it runs. @returns its URL */
  async revive(): Promise<string> {
    this.#started ??= startEmbeddedPostgres({
      dataDirectory: this.dataDirectory,
      port: this.port,
      log: () => undefined,
    });
    const { pid, url } = await this.#started;
    this.pid = pid;
    return url;
  }

  async stop(): Promise<void> {
    // `revive` has reported a failed start.
    const server = await this.#started?.catch(() => null);
    await server?.stop();
    this.#started = null;
    this.pid = null;
  }
}
