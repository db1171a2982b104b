import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Module, type DynamicModule, type INestApplicationContext, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { request, type Dispatcher } from 'undici';
import { connect, type ConnectOptions, type Latchkey } from '@latchkey/sdk';
import { LatchkeyModule } from '../../../../apps/sdk/src/nest/index.js';
import { builtFile } from '../../../../test/support/launcher/built-file.js';
import { Program } from '../../../../test/support/launcher/program.js';
import { BUILT_CLI } from '../../../../test/support/launcher/up-cluster.js';
import { connectReplica } from '../peers/latchkey-crowd.js';
import type { DashboardTab } from './dashboard-tab.js';

const AT_ONCE = 100;

/** What all rows share. */
export type Stage = {
  /** The leader's. */
  readonly url: string;
  readonly folder: string;
  readonly tab: DashboardTab;
  readonly jwt: string;
  /** An administrator's, once a row has turned authentication on. */
  token?: string;
};

@Module({})
class Application {}

/** One row at one size, with a way into each interface. What it opens is closed when the call or the row ends. */
export class Scene {
  #cleanups: (() => unknown)[] = [];

  constructor(
    readonly stage: Stage,
    /** For this scene's locks, namespaces and keys. */
    readonly name: string,
    readonly size: number,
  ) {}

  get tab(): DashboardTab {
    return this.stage.tab;
  }

  get options(): ConnectOptions {
    const { url, token } = this.stage;
    return { endpoints: [url], ...(token === undefined ? {} : { token }) };
  }

  defer(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  /** Runs `work`, and then the cleanups that it has deferred, latest first. */
  async cleanedUp<Result>(work: () => Promise<Result>): Promise<Result> {
    const outer = this.#cleanups;
    this.#cleanups = [];
    try {
      return await work();
    } finally {
      // One that fails must not leave the others' clients open.
      for (const cleanup of this.#cleanups.toReversed()) await Promise.resolve().then(cleanup).catch(console.error);
      this.#cleanups = outer;
    }
  }

  /** As many names as the size, in sorted order. */
  names(prefix = `${this.name}/`): string[] {
    return Array.from({ length: this.size }, (_, index) => prefix + String(index).padStart(6, '0'));
  }

  /** Calls `work` for each of `names()`. */
  async fill<Result>(work: (name: string) => Promise<Result>): Promise<Result[]> {
    const [names, results] = [this.names(), new Array<Result>()];
    while (names.length > 0) results.push(...(await Promise.all(names.splice(0, AT_ONCE).map(work))));
    return results;
  }

  async client(options = this.options): Promise<Latchkey> {
    return this.#closed(await connect(options));
  }

  /** A client of many, without a thread of its own. */
  async replica(): Promise<Latchkey> {
    return this.#closed(await connectReplica([this.stage.url]));
  }

  async nest(providers: Provider[], imports: DynamicModule[] = []): Promise<INestApplicationContext> {
    const module = { module: Application, providers, imports: [LatchkeyModule.forRoot(this.options), ...imports] };
    return this.#closed(await NestFactory.createApplicationContext(module, { logger: false, abortOnError: false }));
  }

  /** `line` is a method and a path, such as `GET /v1/status`. */
  async stream(line: string, json?: object, token = this.stage.token): Promise<Dispatcher.ResponseData['body']> {
    const [method, path] = line.split(' ') as [Dispatcher.HttpMethod, string];
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const sent = { method, headers, body: json === undefined ? null : JSON.stringify(json) };
    const { statusCode, body } = await request(this.stage.url + path, sent);
    if (statusCode >= 300) throw new Error(`${line} returned ${statusCode}: ${await body.text()}`);
    return body;
  }

  async http<Body>(line: string, json?: object, token?: string): Promise<Body> {
    return (await (await this.stream(line, json, token)).json()) as Body;
  }

  async lease(): Promise<string> {
    const { id } = await this.http<{ id: string }>('POST /v1/leases', { ttlMs: 600_000 });
    this.defer(() => this.http(`DELETE /v1/leases/${id}`));
    return id;
  }

  /** Starts the CLI in the stage's folder. `line` is split at spaces. */
  startCli(line: string, onOutput: (text: string) => void = () => undefined, token = this.stage.token): Program {
    const env = { ...process.env, LATCHKEY_ENDPOINTS: this.stage.url, LATCHKEY_TOKEN: token };
    const program = Program.node([builtFile(BUILT_CLI), ...line.split(' ')], { env, cwd: this.stage.folder, onOutput });
    this.defer(() => program.stop());
    return program;
  }

  async cli(line: string, { exitCode = 0, token = this.stage.token } = {}): Promise<string> {
    const { code, stdout, stderr } = await this.startCli(line, undefined, token).ended;
    if (code !== exitCode) throw new Error(`latchkey ${line} exited with ${code}: ${stderr}`);
    return stdout;
  }

  /** For a command that keeps running. */
  cliPrints(line: string, text: string): Promise<string> {
    return new Promise((resolve, reject) => {
      const program = this.startCli(line, (chunk) => chunk.includes(text) && resolve(chunk));
      void program.ended.then(({ stderr }) => reject(new Error(`latchkey ${line} ended: ${stderr}`)));
    });
  }

  /** Writes a file in the stage's folder. @returns its full path */
  async file(name: string, text: string): Promise<string> {
    const path = join(this.stage.folder, name);
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, text);
    return path;
  }

  #closed<Opened extends { close(): Promise<void> }>(opened: Opened): Opened {
    this.defer(() => opened.close());
    return opened;
  }
}
