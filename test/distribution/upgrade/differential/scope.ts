import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { WireComparison, WireOperation } from '@latchkey/contracts';
import type * as Sdk from '@latchkey/sdk';
import { callNode } from '../../../../apps/server/src/test-support/http-call.js';
import { recordOutput } from '../../../support/cli.js';
import { revisionOfSide, type Side } from './side.js';

type Run = { readonly id: string; readonly firstRevision: number; readonly folder: string };
type Request = { readonly body?: object } & Partial<Record<'query' | 'headers', Record<string, string>>>;
type LockKind = 'lock' | 'read' | 'write' | 'semaphore' | 'lockAll';

const NOTE_LINES = /^note: .*\n/gm;

/** What one run of a generated program can call on one side. The run has its own namespaces, keys and locks. */
export class Scope implements AsyncDisposable {
  readonly app: Sdk.ConfigClient;
  readonly base: Sdk.ConfigClient;
  readonly layers: Sdk.LayeredConfig;
  readonly kv: Sdk.KvClient;
  readonly operation: typeof Sdk.operation;
  private readonly locks: Sdk.Lock[] = [];
  private granted: Sdk.Lease | undefined;

  constructor(
    private readonly side: Side,
    private readonly run: Run,
  ) {
    const [client] = side.clients;
    this.app = client.config(this.own('app'));
    this.base = client.config(this.own('base'));
    this.layers = client.layers([this.own('base'), this.own('app')]);
    this.kv = client.kv;
    this.operation = side.sdk.operation;
  }

  readonly own = (name: string): string => name.replace(/^(config\/)?/, `$1${this.run.id}`);

  readonly revisionAgo = async (count: number): Promise<number> =>
    Math.max(this.run.firstRevision, (await revisionOfSide(this.side)) - count);

  readonly revisionOf = async (key: string): Promise<number> => (await this.kv.get(this.own(key)))?.modRevision ?? 0;

  readonly lease = async (): Promise<string> =>
    (this.granted ??= await this.side.clients[0].lease({ ttlMs: 60_000 })).id;

  readonly compare = (key: string, field: 'version', test: 'equals', operand: number): WireComparison =>
    this.side.sdk.compare(key)[field][test](operand);

  readonly txn = (test: WireComparison, success: WireOperation[], failure: WireOperation[]): Promise<unknown> =>
    this.kv
      .txn()
      .if(test)
      .then(...success)
      .else(...failure)
      .commit();

  /** Never waits: it calls `tryAcquire`, or `acquire` if the options have `waitMs`. */
  readonly take = async (index: 0 | 1, kind: LockKind, name: string, options: Sdk.AcquireOptions): Promise<unknown> => {
    const [client, own] = [this.side.clients[index], this.own(name)];
    const handle = {
      lock: () => client.lock(own),
      read: () => client.rwLock(own).read(),
      write: () => client.rwLock(own).write(),
      semaphore: () => client.semaphore(own, { permits: 2 }),
      lockAll: () => client.lockAll([own, this.own('c')]),
    }[kind]();
    const lock = await ('waitMs' in options ? handle.acquire(options) : handle.tryAcquire(options));
    if (lock !== null) this.locks.push(lock);
    return lock && this.lastLock();
  };

  readonly lastLock = (): object => {
    const { name = this.own('a'), fencingToken = 1 } = this.locks.at(-1) ?? {};
    return { name, fencingToken };
  };

  readonly release = async (index: number): Promise<void> => this.locks[index]?.release();

  readonly inspectLock = async (name: string): Promise<object> => {
    const handle = this.side.clients[0].lock(this.own(name));
    return { lock: await handle.inspect(), history: await handle.history() };
  };

  readonly http = (method: string, path: string, { query, body, headers }: Request): Promise<unknown> =>
    callNode(this.side.url, method, `/v1/${this.own(path)}?${new URLSearchParams(query).toString()}`, body, headers);

  readonly file = (text: string): string => {
    const path = join(this.run.folder, 'settings');
    writeFileSync(path, text);
    return path;
  };

  readonly cli = async (...words: readonly unknown[]): Promise<object> => {
    const args = ['node', 'latchkey', '--endpoints', this.side.url, ...words.map(String)];
    const { code, stdout, stderr } = await recordOutput((output) => this.side.cli.runProgram(args, output));
    const isJson = words.includes('--json') && stdout !== '';
    const notes = stderr.match(NOTE_LINES) ?? [];
    return { code, stdout: isJson ? JSON.parse(stdout) : stdout, stderr: stderr.replaceAll(NOTE_LINES, ''), notes };
  };

  /** What a program leaves besides its settings, which are compared after every call. */
  readonly finalState = async (): Promise<object> => {
    const histories = [this.app, this.base].map(async (config) =>
      Promise.all((await config.getAll()).map(({ key }) => config.history(key, { reveal: true }))),
    );
    return {
      histories: await Promise.all(histories),
      schemas: [await this.app.schemas(), await this.base.schemas()],
      keys: await this.kv.range({ prefix: this.run.id }),
      locks: await this.side.clients[0].listLocks(this.run.id),
    };
  };

  async [Symbol.asyncDispose](): Promise<void> {
    for (const lock of this.locks) await lock.release();
    await this.granted?.revoke();
  }
}
