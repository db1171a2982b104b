import { connect } from '@latchkey/sdk';
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { UpCluster } from '../../../../test/support/launcher/up-cluster.js';
import { latchkeyHttpClient } from './http-clients.js';
import { openLatchkeySession } from './latchkey-session.js';
import { connectOneOfMany } from './latchkey-crowd.js';
import { LatchkeyClient } from './latchkey-client.js';
import type { Client, Cluster, KeyValueClient, Member, Purpose, Session, System } from './system.js';

type RunningNode = Member & { readonly clientUrl: string };

/** Three nodes, each on a Postgres of its own, brought up by `latchkey up` as a user would. */
export const latchkeySystem: System = {
  name: 'latchkey',
  title: 'Latchkey on Postgres',
  abilities: ['put', 'kv', 'lock', 'watch', 'leader', 'http', 'sessions', 'sdk'],
  missing: () => null,
  version: workingTree,
  create: async (directory) => new LatchkeyCluster(join(directory, 'data'), 'postgres'),
};

export const embeddedSystem: System = {
  ...latchkeySystem,
  name: 'embedded',
  title: 'Latchkey on the embedded store',
  create: async (directory) => new LatchkeyCluster(join(directory, 'data'), 'embedded'),
};

class LatchkeyCluster implements Cluster {
  #up: UpCluster | null = null;

  constructor(
    private readonly data: string,
    private readonly storage: 'postgres' | 'embedded',
  ) {}

  async start(): Promise<void> {
    await this.revive();
    await this.settledLeader();
  }

  members(): readonly RunningNode[] {
    return (this.#up?.nodes() ?? []).flatMap(({ id, clientUrl, process: node, postgres }) =>
      node === null ? [] : [{ id, clientUrl, pid: node.pid, otherPids: postgres === null ? [] : [postgres.pid] }],
    );
  }

  async connect(purpose: Purpose, member?: RunningNode): Promise<Client> {
    const endpoints = (member === undefined ? this.members() : [member]).map(({ clientUrl }) => clientUrl);
    if (purpose === 'crowd') return new LatchkeyClient(await connectOneOfMany(endpoints));
    if (purpose === 'failover') return new LatchkeyClient(await connect({ endpoints }));
    return new LatchkeyClient(await connect({ endpoints: [(await this.settledLeader()).clientUrl] }));
  }

  connectHttp({ clientUrl }: RunningNode): KeyValueClient {
    return latchkeyHttpClient(clientUrl);
  }

  openSession({ clientUrl }: RunningNode, ttlMs: number): Promise<Session> {
    return openLatchkeySession(clientUrl, ttlMs);
  }

  async settledLeader(): Promise<RunningNode> {
    const id = (await this.#up?.settledLeader())?.id;
    return this.members().find((member) => member.id === id) ?? Promise.reject(new Error('the leader has ended'));
  }

  /** `up` itself starts a node again that has died. */
  async revive(): Promise<void> {
    // A million keys exceed the default quota.
    this.#up ??= await UpCluster.launch({
      data: this.data,
      storage: this.storage,
      variables: { LATCHKEY_QUOTA_BYTES: '0' },
    });
    this.#up.revive();
  }

  async halt(): Promise<void> {
    await this.#up?.stop();
  }

  stop(): Promise<void> {
    return this.halt();
  }
}

/** The commit that was built, as far as git knows. */
async function workingTree(): Promise<string> {
  const folder = dirname(fileURLToPath(import.meta.url));
  const asked = promisify(execFile)('git', ['describe', '--always', '--dirty'], { cwd: folder });
  return asked.then(
    ({ stdout }) => stdout.trim(),
    () => 'unknown',
  );
}
