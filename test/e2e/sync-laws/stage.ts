// A node, services and the command line in the test's process, used only as a user can.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type ConfigClient, type Latchkey } from '@latchkey/sdk';
import { syncFile, type SyncedFile } from '@latchkey/sdk-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { z } from 'zod';
import { callNode } from '../../../apps/server/src/test-support/http-call.js';
import { startMemoryNode, type MemoryNode } from '../../../apps/server/src/test-support/memory-node.js';
import { callCli } from '../../support/in-process-cli.js';
import { scratchDirectory } from '../../support/scratch.js';
import { bearer } from '../../support/secured-cluster.js';
import type { Tree } from './settings.js';

/** Texts by file name. */
export type Files = Readonly<Record<string, string>>;
export type Call = {
  readonly source?: string;
  /** The token covers only the namespaces of the files. */
  readonly isNarrow?: boolean;
  readonly flags?: readonly string[];
  /** The command line of another release. */
  readonly program?: Parameters<typeof callCli>[2];
};
export type Answer = { readonly code: number | null; readonly stdout: string; readonly text: string };
export type Instance = { readonly value: Tree; readonly applied: Tree[]; readonly validated: Tree[] };
type Site = { readonly url: string; readonly token: string; readonly root: string; readonly person: Latchkey };

const SESSION_TTL_MS = 120_000;

export async function exitsWith(code: number, command: Promise<Answer>): Promise<string> {
  const answer = await command;
  expect(answer.code, answer.text).toBe(code);
  return answer.text;
}

/** The stages of a test file share one node. */
export function useStages(): () => Stage {
  const root = scratchDirectory();
  let node: MemoryNode;
  let site: Site;
  let count = 0;
  beforeAll(async () => {
    node = await startMemoryNode({ LATCHKEY_ENCRYPTION_KEYS: `k1:${Buffer.alloc(32, 1).toString('base64')}` });
    const { url } = node;
    const token = String((await callNode(url, 'POST', '/v1/auth/enable')).body['token']);
    site = { url, token, root, person: await connect({ endpoints: [url], token, sessionTtlMs: SESSION_TTL_MS }) };
  });
  afterAll(async () => {
    await site.person.close();
    await node.stop();
  });
  return () => new Stage(site, `stage${(count += 1)}-`);
}

/** Its namespaces and sources have a prefix, which callers neither give nor see. */
export class Stage implements AsyncDisposable {
  private readonly cleanups: (() => Promise<unknown>)[] = [];
  private readonly tokenFiles = new Set<string>();

  constructor(
    private readonly site: Site,
    readonly prefix: string,
  ) {}

  config(namespace: string): ConfigClient {
    return this.site.person.config(this.prefix + namespace);
  }

  /** Returns once the instances have the write. */
  async byHand(namespace: string, write: (config: ConfigClient) => Promise<{ revision: number }>): Promise<void> {
    const config = this.config(namespace);
    await config.waitForInstances((await write(config)).revision);
  }

  async connect(labels: Readonly<Record<string, string>>): Promise<Latchkey> {
    const { url, token } = this.site;
    const client = await connect({ endpoints: [url], token, labels, sessionTtlMs: SESSION_TTL_MS });
    this.cleanups.push(() => client.close());
    return client;
  }

  async serve(name: string, layers: readonly string[], schema: z.ZodType = z.unknown()): Promise<Instance> {
    const { url, token } = this.site;
    const client = await connect({ endpoints: [url], token, clientName: name, sessionTtlMs: SESSION_TTL_MS });
    this.cleanups.push(() => client.close());
    const [applied, validated] = [new Array<Tree>(), new Array<Tree>()];
    const live = await client.layers(layers.map((each) => this.prefix + each)).live<Tree>('', {
      reveal: true,
      validate: z.custom<Tree>((input) => validated.push(input as Tree)).pipe(schema as z.ZodType<Tree, Tree>),
      apply: (value) => void applied.push(value),
    });
    live.on('error', () => undefined);
    return {
      applied,
      validated,
      get value() {
        return live.value;
      },
    };
  }

  plan(files: Files, call: Call = {}): Promise<Answer> {
    return this.run('plan', files, call);
  }

  sync(files: Files, call: Call = {}): Promise<Answer> {
    return this.run('sync', files, call);
  }

  /** `config <command> <namespace>`, with a token that reads and writes the namespaces in `scope`. */
  async command(line: string, scope: readonly string[]): Promise<Answer> {
    const [command = '', namespace = '', ...flags] = line.split(' ');
    const tokenFile = await this.tokenFile(['read', 'write'], scope);
    return this.call(['--token-file', tokenFile, 'config', command, this.prefix + namespace, ...flags]);
  }

  /** One request of a sync that goes file by file, with a token for that namespace alone. */
  async syncFile(name: string, yaml: string, options: Partial<Parameters<typeof syncFile>[1]>): Promise<SyncedFile> {
    const token = readFileSync(await this.tokenFile(['read', 'write'], [name]), 'utf8');
    const client = await connect({ endpoints: [this.site.url], token });
    this.cleanups.push(() => client.close());
    const file = { namespace: this.prefix + name, fileName: `${name}.yaml`, content: Buffer.from(yaml) };
    return syncFile(client, { ...file, format: 'yaml', ...options });
  }

  /** An HTTP request below `/v1/config`. */
  async post(path: string, body: object, idempotencyKey: string): Promise<unknown> {
    const headers = { ...bearer(this.site.token), 'idempotency-key': this.prefix + idempotencyKey };
    return (await callNode(this.site.url, 'POST', `/v1/config/${this.prefix}${path}`, body, headers)).body;
  }

  async auditLog(): Promise<string> {
    const { url, token } = this.site;
    return JSON.stringify((await callNode(url, 'GET', '/v1/audit', undefined, bearer(token))).body);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cleanup of this.cleanups.toReversed()) await cleanup();
  }

  private async run(
    command: 'plan' | 'sync',
    files: Files,
    { source, isNarrow, flags = [], program }: Call,
  ): Promise<Answer> {
    const { prefix, site } = this;
    const folder = join(site.root, `${prefix}${source ?? 'settings'}`);
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder);
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, prefix + name), text);
    const namespaces = isNarrow === true ? Object.keys(files).map((name) => name.replace(/\..*/, '')) : ['*'];
    const tokenFile = await this.tokenFile(command === 'plan' ? ['plan'] : ['read', 'write'], namespaces);
    const named = source === undefined ? [] : ['--source', prefix + source];
    return this.call(['--token-file', tokenFile, 'config', command, folder, ...named, ...flags], program);
  }

  private async call(words: readonly string[], program?: Call['program']): Promise<Answer> {
    const { prefix, site } = this;
    const ended = await callCli([site.url], words, program);
    const stdout = ended.stdout.replaceAll(prefix, '');
    return { code: ended.code, stdout, text: stdout + ended.stderr.replaceAll(prefix, '') };
  }

  private async tokenFile(permissions: readonly string[], namespaces: readonly string[]): Promise<string> {
    const identity = this.prefix + [...permissions, ...namespaces].join('-').replace('*', 'all');
    const path = join(this.site.root, `${identity}.token`);
    if (this.tokenFiles.has(path)) return path;
    const grants = permissions.flatMap((permission) =>
      namespaces.map((name) => ({ permission, resource: 'config', name: this.prefix + name })),
    );
    await this.admin('PUT', `roles/${identity}`, { grants });
    const { id, token } = await this.admin('POST', 'tokens', { identity, roles: [identity] });
    // A long sweep would reach the limits of both.
    for (const each of [`roles/${identity}`, `tokens/${String(id)}`])
      this.cleanups.push(() => this.admin('DELETE', each));
    writeFileSync(path, String(token), { mode: 0o600 });
    this.tokenFiles.add(path);
    return path;
  }

  private async admin(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
    const answer = await callNode(this.site.url, method, `/v1/auth/${path}`, body, bearer(this.site.token));
    expect(answer).toMatchObject({ status: 200 });
    return answer.body;
  }
}
