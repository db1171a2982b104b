import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterState, NodeState } from '../../../apps/cli/src/supervisor/cluster-state.js';
import { waitFor } from '../wait-for.js';
import { builtFile } from './built-file.js';
import { Cluster } from './cluster.js';
import { freePorts } from './free-ports.js';
import { nodeIds } from './nodes.js';
import { Program, type Variables } from './program.js';

export const BUILT_CLI = 'cli/apps/cli/src/main.js';

export type UpOptions = {
  /** Default 3. */
  readonly nodes?: number;
  /** Default: a temporary directory, which is removed on disposal. */
  readonly data?: string;
  /** Default: `up` chooses. */
  readonly storage?: string | undefined;
  readonly secure?: boolean | undefined;
  readonly flags?: readonly string[];
  readonly variables?: Variables;
  /** The command line of another build. */
  readonly cliEntry?: string;
  /** Where the search for free ports starts. */
  readonly preferredPort?: number;
  /** The first of each kind, in place of free ones. */
  readonly clientPort?: number | undefined;
  readonly peerPort?: number | undefined;
  readonly stderr?: 'pipe' | 'inherit';
};

/** Nodes that `latchkey up` runs, as for a user. It restarts a node that dies, and ends with this process. */
export class UpCluster extends Cluster implements AsyncDisposable {
  readonly data: string;
  program: Program;
  protected override waitLimitMs = 180_000;

  private constructor(
    readonly ids: readonly string[],
    private readonly firstPorts: Readonly<Record<'client' | 'peer', number>>,
    private readonly options: UpOptions,
  ) {
    super();
    this.data = options.data ?? mkdtempSync(join(tmpdir(), 'latchkey-up-'));
    this.program = this.launch();
  }

  /** Starts `up` and does not wait for it. */
  static async launch(options: UpOptions = {}): Promise<UpCluster> {
    const ids = nodeIds(options.nodes ?? 3);
    const { clientPort, peerPort } = options;
    const [first] = await freePorts(2 * ids.length, options.preferredPort);
    const free = [first, first + ids.length];
    // A given range may overlap one of the free ones, or both.
    const besides = async (given: number): Promise<number> =>
      free.find((port) => Math.abs(port - given) >= ids.length) ?? (await freePorts(ids.length, given + ids.length))[0];
    const client = clientPort ?? (peerPort === undefined ? first : await besides(peerPort));
    return new UpCluster(ids, { client, peer: peerPort ?? (await besides(client)) }, options);
  }

  /** Resolves when `up` has reported a leader. @throws Error with its output if it ends first */
  static async start(options: UpOptions = {}): Promise<UpCluster> {
    const cluster = await UpCluster.launch(options);
    try {
      await cluster.program.printed(/^Leader is|^{"event":"ready".*\n/m);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    if (options.secure === true) {
      const read = (name: string): string => readFileSync(join(cluster.data, 'credentials', name), 'utf8');
      cluster.token = read('admin-token').trim();
      cluster.tls = { ca: read('ca.crt') };
    }
    return cluster;
  }

  url(id: string): string {
    return `${this.options.secure === true ? 'https' : 'http'}://127.0.0.1:${this.firstPorts.client + this.ids.indexOf(id)}`;
  }

  /** As `up` has last written them to `cluster.json`. */
  nodes(): readonly NodeState[] {
    return (JSON.parse(readFileSync(join(this.data, 'cluster.json'), 'utf8')) as ClusterState).nodes;
  }

  /** Waits until all nodes are ready and follow one leader. */
  async settledLeader(): Promise<NodeState> {
    await this.allReady();
    const leader = await this.leader();
    return this.until(`the process of ${leader}`, async () =>
      this.nodes().find(({ id, process }) => id === leader && process !== null),
    );
  }

  /** Starts `up` again on the same data and ports, unless it runs. */
  revive(): void {
    if (!this.program.runs) this.program = this.launch();
  }

  async stop(): Promise<void> {
    await this.program.stop();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    if (this.options.data === undefined) rmSync(this.data, { recursive: true, force: true });
  }

  protected override until<Value>(what: string, probe: () => Promise<Value | null | undefined>): Promise<Value> {
    return waitFor(what, probe, this.waitLimitMs, () => this.program.assertRuns());
  }

  private launch(): Program {
    const { cliEntry = builtFile(BUILT_CLI), storage, secure, flags = [], variables, stderr = 'pipe' } = this.options;
    const { data, firstPorts, ids } = this;
    const args = ['up', '--stop-with-stdin', `--data-dir=${data}`, `--nodes=${ids.length}`];
    args.push(`--client-port=${firstPorts.client}`, `--peer-port=${firstPorts.peer}`);
    if (storage !== undefined) args.push(`--storage=${storage}`);
    if (secure === true) args.push('--secure');
    // Detached, so that Ctrl-C reaches only the owner, which then stops the cluster in order.
    return Program.node([cliEntry, ...args, ...flags], {
      env: { ...process.env, ...variables },
      stdio: ['pipe', 'pipe', stderr],
      detached: true,
    });
  }
}
