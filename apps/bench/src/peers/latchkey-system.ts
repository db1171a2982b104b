import { connect } from '@latchkey/sdk';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePortRange } from './free-ports.js';
import { latchkeyHttpClient } from './http-clients.js';
import { openLatchkeySession } from './latchkey-session.js';
import { connectOneOfMany } from './latchkey-crowd.js';
import { LatchkeyClient } from './latchkey-client.js';
import { MemberProcess } from './member-process.js';
import { MEMBER_COUNT } from './member-group.js';
import { pollFor } from './poll.js';
import type { Client, Cluster, KeyValueClient, Member, Purpose, Session, System } from './system.js';

const CLI_ENTRY = fileURLToPath(new URL('../../../../../cli/apps/cli/src/main.js', import.meta.url));
const SETTLE_LIMIT_MS = 180_000;
const ANSWER_LIMIT_MS = 1_000;

type RunningNode = Member & { readonly clientUrl: string };

/** Three nodes, each on a Postgres of its own, brought up by `latchkey up` as a user would. */
export const latchkeySystem: System = {
  name: 'latchkey',
  title: 'Latchkey',
  abilities: ['kv', 'lock', 'watch', 'leader', 'http', 'sessions', 'sdk'],
  missing: () => null,
  version: workingTree,
  create: async (directory) => {
    const clientPort = await freePortRange(2 * MEMBER_COUNT);
    return new LatchkeyCluster(directory, clientPort, clientPort + MEMBER_COUNT);
  },
};

class LatchkeyCluster implements Cluster {
  #up: MemberProcess | null = null;

  constructor(
    private readonly directory: string,
    private readonly clientPort: number,
    private readonly peerPort: number,
  ) {}

  async start(): Promise<void> {
    await this.revive();
    await this.settledLeader();
  }

  members(): readonly RunningNode[] {
    const text = readFileSync(join(this.directory, 'data', 'cluster.json'), 'utf8');
    // Written by `up` in this shape; a file of another shape would fail at the first use.
    const state = JSON.parse(text) as {
      nodes: { id: string; clientUrl: string; process: { pid: number } | null; postgres: { pid: number } | null }[];
    };
    return state.nodes.flatMap(({ id, clientUrl, process: node, postgres }) =>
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

  settledLeader(): Promise<RunningNode> {
    return pollFor({
      what: 'three nodes that are ready and follow one leader',
      timeoutMs: SETTLE_LIMIT_MS,
      assertPossible: () => this.#up?.assertRuns(),
      read: async () => {
        const nodes = this.members();
        if (nodes.length < MEMBER_COUNT) return null;
        const [leader, ...others] = await Promise.all(nodes.map(({ clientUrl }) => leaderOnceReady(clientUrl)));
        return others.every((other) => other === leader) ? (nodes.find(({ id }) => id === leader) ?? null) : null;
      },
    });
  }

  /** `up` itself starts a node again that has died. */
  revive(): Promise<void> {
    if (this.#up?.runs !== true) {
      const ports = ['--client-port', String(this.clientPort), '--peer-port', String(this.peerPort)];
      this.#up = new MemberProcess({
        command: process.execPath,
        // A million keys exceed the default.
        environment: { LATCHKEY_QUOTA_BYTES: '0' },
        arguments: [
          CLI_ENTRY,
          'up',
          '--storage=postgres',
          '--stop-with-stdin',
          '--data',
          join(this.directory, 'data'),
          ...ports,
        ],
        logFile: join(this.directory, 'up.log'),
        stopSignal: 'SIGINT',
      });
    }
    return Promise.resolve();
  }

  async halt(): Promise<void> {
    await this.#up?.stop();
  }

  stop(): Promise<void> {
    return this.halt();
  }
}

async function leaderOnceReady(clientUrl: string): Promise<string | null> {
  const limit = () => ({ signal: AbortSignal.timeout(ANSWER_LIMIT_MS) });
  const ready = await fetch(`${clientUrl}/readyz`, limit());
  if (!ready.ok) throw new Error(`${clientUrl} is not ready`);
  const response = await fetch(`${clientUrl}/v1/status`, limit());
  const status = (await response.json()) as { leaderId: string | null };
  return status.leaderId;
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
