import { connect } from '@latchkey/sdk';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../support/launcher/free-ports.js';
import { launchNode, type LaunchOptions } from '../../support/launcher/nodes.js';
import type { Program, Variables } from '../../support/launcher/program.js';
import { createManagedDatabase } from '../../support/managed-postgres.js';
import { scratchDirectory } from '../../support/scratch.js';
import { waitFor } from '../../support/wait-for.js';

const PATIENCE_MS = 60_000;

/** A real process with `LATCHKEY_STANDBY`, which is killed after the test. */
export class PairProcess {
  private constructor(
    readonly program: Program,
    readonly port: number,
  ) {}

  /** Does not wait for the process. */
  static async launch(databaseUrl: string, settings: Variables = {}, options?: LaunchOptions): Promise<PairProcess> {
    const port = Number(settings['LATCHKEY_CLIENT_PORT'] ?? (await freePorts(1))[0]);
    const own = { LATCHKEY_STANDBY: 'true', LATCHKEY_DATABASE_URL: databaseUrl, LATCHKEY_CLIENT_PORT: String(port) };
    const program = launchNode({ ...own, XDG_STATE_HOME: scratchDirectory(), ...settings }, options);
    onTestFinished(async ({ task }) => {
      await program.stop('SIGKILL');
      if (task.result?.state === 'fail') process.stderr.write(`process on port ${port}:\n${program.output}\n`);
    });
    return new PairProcess(program, port);
  }

  static async start(...args: Parameters<typeof PairProcess.launch>): Promise<PairProcess> {
    const started = await PairProcess.launch(...args);
    await started.ready();
    return started;
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  /** How often it has become active. */
  get takeovers(): number {
    return this.program.output.split('is now active').length - 1;
  }

  get isActive(): boolean {
    const { runs, output } = this.program;
    return runs && output.lastIndexOf('is now active') > output.lastIndexOf('is no longer active');
  }

  /** Null without a response. */
  statusOf(path: string): Promise<number | null> {
    return fetch(this.url + path, { headers: { connection: 'close' } }).then(
      ({ status }) => status,
      () => null,
    );
  }

  async ready(): Promise<void> {
    const isReady = async () => ((await this.statusOf('/readyz')) === 200 ? true : null);
    await waitFor(`${this.url} to be ready`, isReady, PATIENCE_MS, () => this.program.assertRuns());
  }

  async active(): Promise<void> {
    await expect.poll(() => this.isActive).toBe(true);
  }
}

/** Two ready processes on a new database, whose role is no superuser. */
export async function startPair(settings: Variables = {}) {
  const database = await createManagedDatabase();
  const active = await PairProcess.start(database.url, settings);
  return { database, active, standby: await PairProcess.start(database.url, settings) };
}

/** A client with the default TTL, which is closed after the test. */
export async function clientOf(...processes: readonly { readonly url: string }[]) {
  const client = await connect({ endpoints: processes.map(({ url }) => url) });
  onTestFinished(() => client.close());
  return client;
}
