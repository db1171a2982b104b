import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inject } from 'vitest';
import { Cluster, type NodeStatus } from './launcher/cluster.js';
import { launchNode, nodeIds, peerList, placeNode, type NodePlace } from './launcher/nodes.js';
import type { Program, Variables } from './launcher/program.js';
import { createDatabase } from './postgres.js';
import { waitFor } from './wait-for.js';

const OUTPUT_KEPT_CHARACTERS = 20_000;
const OUTPUT_QUOTED_CHARACTERS = 1_000;
/** Less CPU time for the start. A test that sets `NODE_OPTIONS` gets only what it sets. */
const QUICK_START = ['--min-semi-space-size=16'];

type TestNode = NodePlace & {
  /** The latest, also after it has ended. */
  program: Program | null;
  /** Describes an exit that the test did not ask for. */
  unaskedEnd: string | null;
  output: string;
};

type StartOptions = {
  /** Gets all that the node prints; `output` keeps only the end. */
  readonly onOutput?: (text: string) => void;
  readonly entry?: string;
  readonly settings?: Variables;
};

export type ServerClusterOptions = {
  readonly size?: number;
  /** Default: Postgres if the machine has it, otherwise the embedded store. */
  readonly storage?: 'postgres' | 'embedded' | 'memory';
  readonly settings?: Variables;
  /** By node. Default: an empty database on the server of `testPostgres`. */
  readonly databaseUrls?: ReadonlyMap<string, string>;
};

/** Real node processes, each with a store of its own. A node that exits unasked fails the test. */
export class ServerCluster extends Cluster implements AsyncDisposable {
  readonly storage: NonNullable<ServerClusterOptions['storage']>;
  private readonly nodes = new Map<string, TestNode>();
  private readonly dataDirectories: string[] = [];

  private constructor(private readonly options: ServerClusterOptions) {
    super();
    this.storage = options.storage ?? (inject('hasPostgres') ? 'postgres' : 'embedded');
  }

  /** Starts `size` nodes and waits for a leader that all of them follow. */
  static async start(options: ServerClusterOptions = {}): Promise<ServerCluster> {
    const cluster = await ServerCluster.prepare(options);
    for (const id of cluster.ids) cluster.startNode(id);
    try {
      await cluster.leader();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** As `start`, but none of the nodes runs yet, and their stores are empty. */
  static async prepare(options: ServerClusterOptions = {}): Promise<ServerCluster> {
    const cluster = new ServerCluster(options);
    const places = await Promise.all(nodeIds(options.size ?? 3).map(placeNode));
    for (const place of places) await cluster.prepareNode(place, { LATCHKEY_PEERS: peerList(places) });
    return cluster;
  }

  /** Makes a node that joins; it is neither started nor a member yet. @param known whom its settings name */
  async addNode(id: string, known: readonly string[] = this.ids): Promise<void> {
    const place = await placeNode(id);
    const peers = peerList([...known.map((other) => this.node(other)), place]);
    await this.prepareNode(place, { LATCHKEY_PEERS: peers, LATCHKEY_JOIN: 'true' });
  }

  get ids(): readonly string[] {
    return [...this.nodes.keys()];
  }

  override get runningIds(): readonly string[] {
    return this.ids.filter((id) => this.node(id).program?.runs === true);
  }

  url(id: string): string {
    return this.node(id).clientUrl;
  }

  peerUrl(id: string): string {
    return this.node(id).peerUrl;
  }

  /** As the nodes are told it. */
  get peers(): string {
    return peerList([...this.nodes.values()]);
  }

  databaseUrl(id: string): string {
    return this.setting(id, 'LATCHKEY_DATABASE_URL');
  }

  dataDirectory(id: string): string {
    return this.setting(id, 'LATCHKEY_DATA_DIR');
  }

  pid(id: string): number | undefined {
    return this.node(id).program?.child.pid;
  }

  clientPort(id: string): number {
    return this.node(id).clientPort;
  }

  /** The end of what the node has written to stdout and stderr since `forgetOutput`. */
  output(id: string): string {
    return this.node(id).output;
  }

  forgetOutput(): void {
    for (const node of this.nodes.values()) node.output = '';
  }

  /** `entry` runs another build of the server. It and `settings` apply to this start only. */
  startNode(id: string, { entry, settings, onOutput }: StartOptions = {}): void {
    const node = this.node(id);
    const keep = (text: string): void => {
      onOutput?.(text);
      node.output = (node.output + text).slice(-OUTPUT_KEPT_CHARACTERS);
    };
    const variables = { ...node.settings, ...settings };
    const nodeFlags = 'NODE_OPTIONS' in variables ? [] : QUICK_START;
    const program = launchNode(variables, { entry, nodeFlags, onOutput: keep });
    node.program = program;
    program.child.on('exit', (code, signal) => {
      if (!program.wasStopped) node.unaskedEnd = `${id} ended by itself (${signal ?? code}): ${node.output}`;
    });
  }

  async kill(id: string): Promise<void> {
    await this.node(id).program?.stop('SIGKILL');
  }

  /** @returns the exit code */
  async stop(id: string): Promise<number | null> {
    return (await this.node(id).program?.stop()) ?? null;
  }

  /** Waits for the node to end by itself. @returns the exit code */
  async ended(id: string): Promise<number | null> {
    const node = this.node(id);
    await this.until(`${id} to end`, async () => node.program?.runs !== true || null);
    node.unaskedEnd = null;
    return (await node.program?.ended)?.code ?? null;
  }

  pauseNode(id: string): void {
    this.node(id).program?.child.kill('SIGSTOP');
  }

  resumeNode(id: string): void {
    this.node(id).program?.child.kill('SIGCONT');
  }

  override async settled(): Promise<readonly NodeStatus[]> {
    this.assertNoneDied();
    return super.settled();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.ids.map((id) => this.kill(id)));
    for (const directory of this.dataDirectories) rmSync(directory, { recursive: true, force: true });
    this.assertNoneDied();
  }

  protected override until<Value>(what: string, probe: () => Promise<Value | null | undefined>): Promise<Value> {
    const logs = () => this.ids.map((id) => `\n${id}: ${this.output(id).slice(-OUTPUT_QUOTED_CHARACTERS)}`).join('');
    return waitFor(() => what + logs(), probe, this.waitLimitMs);
  }

  /** The others may agree without it, and nobody would notice. A test that wants a node to end by itself awaits `ended`. */
  private assertNoneDied(): void {
    for (const { unaskedEnd } of this.nodes.values()) if (unaskedEnd !== null) throw new Error(unaskedEnd);
  }

  private async prepareNode(place: NodePlace, membership: Variables): Promise<void> {
    const settings = {
      ...place.settings,
      LATCHKEY_CLUSTER_ID: 'test',
      LATCHKEY_PEER_SECRET: 'a secret of the tests',
      LATCHKEY_STORAGE: this.storage,
      ...(await this.createStore(place.id)),
      ...membership,
      ...this.options.settings,
    };
    this.nodes.set(place.id, { ...place, settings, program: null, unaskedEnd: null, output: '' });
  }

  private async createStore(id: string): Promise<Variables> {
    if (this.storage === 'memory') return {};
    if (this.storage === 'postgres')
      return { LATCHKEY_DATABASE_URL: this.options.databaseUrls?.get(id) ?? (await createDatabase()) };
    const directory = mkdtempSync(join(tmpdir(), 'latchkey-test-'));
    this.dataDirectories.push(directory);
    return { LATCHKEY_DATA_DIR: directory };
  }

  private setting(id: string, name: string): string {
    const value = this.node(id).settings[name];
    if (value === undefined) throw new Error(`${id} has no ${name}: its storage is ${this.storage}`);
    return value;
  }

  private node(id: string): TestNode {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }
}
