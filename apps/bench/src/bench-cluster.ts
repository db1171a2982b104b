import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { poll } from './cluster/poll.js';
import { freePortRange } from './peers/free-ports.js';
import { MEMBER_COUNT } from './peers/member-group.js';

const START_TIMEOUT_MS = 60_000;

type BenchNode = {
  readonly id: string;
  readonly clientUrl: string;
};

/** Three nodes on fresh data of their own, brought up by `latchkey up` as a user would. */
export class BenchCluster implements AsyncDisposable {
  private constructor(
    private readonly directory: string,
    private readonly up: ChildProcess,
  ) {}

  /** @param options.cliEntry the built program of the checkout that is measured */
  static async start({
    cliEntry,
    storage,
  }: {
    readonly cliEntry: string;
    readonly storage: string;
  }): Promise<BenchCluster> {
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
    ];
    const up = spawn(process.execPath, [cliEntry, ...arguments_], { stdio: ['ignore', 'ignore', 'inherit'] });
    const cluster = new BenchCluster(directory, up);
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
      const leaders = await Promise.all(nodes.map(({ clientUrl }) => leaderAccordingTo(clientUrl)));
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

  private async allReady(): Promise<boolean> {
    const isReady = ({ clientUrl }: BenchNode) =>
      fetch(`${clientUrl}/readyz`, { signal: AbortSignal.timeout(1_000) }).then(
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

async function leaderAccordingTo(clientUrl: string): Promise<string | null> {
  const response = await fetch(`${clientUrl}/v1/status`, { signal: AbortSignal.timeout(1_000) });
  const status = (await response.json()) as { leaderId: string | null };
  return status.leaderId;
}
