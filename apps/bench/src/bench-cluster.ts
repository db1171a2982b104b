import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Grant, IssuedToken } from '@latchkey/contracts';
import { fetchWithCredentials } from '../../cli/src/client/fetch-with-credentials.js';
import { poll } from './cluster/poll.js';
import { freePortRange } from './peers/free-ports.js';
import { MEMBER_COUNT } from './peers/member-group.js';

const START_TIMEOUT_MS = 60_000;
const STATUS_TIMEOUT_MS = 1_000;
/** An administrator would skip the permission checks. */
const WORKLOAD_GRANTS: readonly Grant[] = [
  { permission: 'read', resource: 'key', name: 'bench/' },
  { permission: 'write', resource: 'key', name: 'bench/' },
  { permission: 'lock', resource: 'lock', name: 'bench' },
];

type BenchNode = {
  readonly id: string;
  readonly clientUrl: string;
};

type BenchClusterOptions = {
  /** The built program of the checkout that is measured. */
  readonly cliEntry: string;
  readonly storage: string;
  /** TLS on both ports, and authentication. */
  readonly secure?: boolean | undefined;
  /** Environment variables of the nodes. */
  readonly settings?: Readonly<Record<string, string>>;
};

/** Options for `connect`. */
export type BenchCredentials = { readonly token: string; readonly tls: { readonly ca: string } };

/** Three nodes on fresh data of their own, brought up by `latchkey up` as a user would. */
export class BenchCluster implements AsyncDisposable {
  private constructor(
    private readonly directory: string,
    private readonly up: ChildProcess,
    private readonly isSecure: boolean,
  ) {}

  static async start({ cliEntry, storage, secure = false, settings }: BenchClusterOptions): Promise<BenchCluster> {
    const directory = mkdtempSync(join(tmpdir(), 'latchkey-bench-'));
    const clientPort = await freePortRange(2 * MEMBER_COUNT);
    const peerPort = clientPort + MEMBER_COUNT;
    const arguments_ = [
      'up',
      `--storage=${storage}`,
      '--data',
      directory,
      '--client-port',
      String(clientPort),
      '--peer-port',
      String(peerPort),
      ...(secure ? ['--secure'] : []),
    ];
    const up = spawn(process.execPath, [cliEntry, ...arguments_], {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { ...process.env, ...settings },
    });
    const cluster = new BenchCluster(directory, up, secure);
    const started = await poll('the cluster to start', START_TIMEOUT_MS, async () =>
      up.exitCode === null ? cluster.leader() : ('ended' as const),
    );
    if (started === 'ended') throw new Error(`latchkey up ended with ${up.exitCode}`);
    return cluster;
  }

  /** The nodes that run at the moment. */
  private nodes(): readonly BenchNode[] {
    const state = JSON.parse(readFileSync(join(this.directory, 'cluster.json'), 'utf8')) as {
      nodes: { id: string; clientUrl: string; process: { pid: number } | null }[];
    };
    return state.nodes.flatMap(({ id, clientUrl, process: node }) => (node === null ? [] : [{ id, clientUrl }]));
  }

  /** The node that all running ones take for the leader, or null when they do not agree (yet). */
  private async leader(): Promise<BenchNode | null> {
    try {
      const nodes = this.nodes();
      const leaders = await Promise.all(nodes.map(({ clientUrl }) => this.leaderAccordingTo(clientUrl)));
      const [leader] = leaders;
      if (nodes.length < 3 || leaders.some((other) => other !== leader)) return null;
      return nodes.find(({ id }) => id === leader) ?? null;
    } catch {
      return null;
    }
  }

  /** Waits until all three nodes run, have caught up, and follow one leader. */
  settledLeader(): Promise<BenchNode> {
    return poll('one leader of all nodes', START_TIMEOUT_MS, async () =>
      (await this.allReady()) ? this.leader() : null,
    );
  }

  /** Of a secure cluster: credentials for a new identity that may write the keys and take the locks of the workloads. */
  async issue(identity: string): Promise<BenchCredentials> {
    const { clientUrl } = await this.settledLeader();
    const post = async (path: string, body: object): Promise<unknown> => {
      const options = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(START_TIMEOUT_MS) };
      const response = await this.fetch(clientUrl + path, options);
      if (!response.ok) throw new Error(`POST ${path}: ${await response.text()}`);
      return response.json();
    };
    await post('/v1/auth/roles', { name: identity, grants: WORKLOAD_GRANTS });
    const { token } = (await post('/v1/auth/tokens', { identity, roles: [identity] })) as IssuedToken;
    return { ...this.adminCredentials(), token };
  }

  private adminCredentials(): BenchCredentials {
    const read = (name: string): string => readFileSync(join(this.directory, 'credentials', name), 'utf8');
    return { token: read('admin-token').trim(), tls: { ca: read('ca.crt') } };
  }

  private fetch(url: string, options = { signal: AbortSignal.timeout(STATUS_TIMEOUT_MS) }): Promise<Response> {
    return fetchWithCredentials(url, this.isSecure ? this.adminCredentials() : {}, options);
  }

  private async leaderAccordingTo(clientUrl: string): Promise<string | null> {
    const response = await this.fetch(`${clientUrl}/v1/status`);
    return ((await response.json()) as { leaderId: string | null }).leaderId;
  }

  private async allReady(): Promise<boolean> {
    const isReady = ({ clientUrl }: BenchNode) =>
      this.fetch(`${clientUrl}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    return (await Promise.all(this.nodes().map(isReady))).every(Boolean);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.up.exitCode === null) {
      const exited = once(this.up, 'exit');
      this.up.kill('SIGINT');
      await exited;
    }
    rmSync(this.directory, { recursive: true, force: true });
  }
}
