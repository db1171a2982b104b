import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster } from '../../support/launcher/cluster.js';
import { nodeIds, peerList, placeNode } from '../../support/launcher/nodes.js';
import { activeUrl } from '../../support/measuring/active-process.js';
import { ClusterMember, type UnaskedEnd } from './cluster-member.js';

const NODES = 3;
const PROCESS_IDS = ['p1', 'p2', 'p3'];
const SECRET_BYTES = 24;
/** On a very busy machine, with a million keys to load, after all have been killed. What is judged is judged by its own limit. */
const READY_LIMIT_MS = 600_000;

export const STORAGE_KINDS = ['postgres', 'embedded'] as const;
export type StorageKind = (typeof STORAGE_KINDS)[number];

export type ClusterOptions = {
  readonly storage?: StorageKind;
  /** Three processes of one node on one Postgres, instead of three nodes. */
  readonly hasStandbys?: boolean;
  /** Puts pgbouncer, in transaction mode, in front of each Postgres. */
  readonly hasPooler?: boolean;
  /** LATCHKEY_… variables for all nodes. */
  readonly settings?: Readonly<Record<string, string>>;
};

/**
 * Three nodes and three Postgres servers, each a process (or a family of them) of its own that can be killed, stopped and
 * started by itself. `latchkey up` would bring back at once what a measurement wants to keep down for a while.
 */
export class ProcessCluster extends Cluster implements AsyncDisposable {
  private static readonly running = new Set<ProcessCluster>();
  private static isOver = false;
  protected override waitLimitMs = READY_LIMIT_MS;
  private keepsData = false;
  private ending: Promise<void> | null = null;

  private constructor(
    readonly directory: string,
    private readonly members: ReadonlyMap<string, ClusterMember>,
    readonly hasStandbys: boolean,
  ) {
    super();
  }

  /** On fresh data; resolves when all nodes are ready. */
  static async start({
    storage = 'postgres',
    settings = {},
    hasStandbys = false,
    hasPooler = false,
  }: ClusterOptions = {}): Promise<ProcessCluster> {
    if (ProcessCluster.isOver) throw new Error('no cluster is started any more');
    const places = await Promise.all((hasStandbys ? PROCESS_IDS : nodeIds(NODES)).map(placeNode));
    // Nothing is waited for between here and `running`: who is stopped in between would leave it behind.
    const directory = mkdtempSync(join(tmpdir(), 'latchkey-bench-'));
    const shared = {
      LATCHKEY_CLUSTER_ID: 'bench',
      ...(hasStandbys
        ? { LATCHKEY_STANDBY: 'true', LATCHKEY_NODE_ID: 'n1', XDG_STATE_HOME: directory }
        : { LATCHKEY_PEERS: peerList(places) }),
      LATCHKEY_PEER_SECRET: randomBytes(SECRET_BYTES).toString('hex'),
      LATCHKEY_STORAGE: storage,
      // A million keys exceed the default.
      LATCHKEY_QUOTA_BYTES: '0',
      ...settings,
    };
    const nodeFlags = process.env['BENCH_NODE_FLAGS']?.split(' ').filter((flag) => flag !== '') ?? [];
    const members = places.map((place) => new ClusterMember(place, join(directory, place.id), shared, nodeFlags));
    if (hasStandbys) for (const member of members.slice(1)) member.storeOwner = members[0] ?? null;
    for (const member of members) member.hasPooler = hasPooler;
    const cluster = new ProcessCluster(
      directory,
      new Map(members.map((member) => [member.place.id, member])),
      hasStandbys,
    );
    cluster.token = settings['LATCHKEY_BOOTSTRAP_TOKEN'];
    ProcessCluster.running.add(cluster);
    try {
      await cluster.startEverything();
      await cluster.allReady();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  /** For the end of the program that is none of the planned ones: data is not kept, and nothing starts any more. */
  static async endAll(): Promise<void> {
    ProcessCluster.isOver = true;
    for (const cluster of ProcessCluster.running) cluster.keepsData = false;
    await Promise.all([...ProcessCluster.running].map((cluster) => cluster[Symbol.asyncDispose]()));
  }

  get ids(): readonly string[] {
    return [...this.members.keys()];
  }

  /** The members that have a store of their own. */
  get storeIds(): readonly string[] {
    return this.ids.filter((id) => this.member(id).storeOwner === null);
  }

  /** With standbys: the active process, once the others could take over from it. */
  override leader(among: readonly string[] = this.ids): Promise<string> {
    return this.hasStandbys ? this.until('an active process', () => this.activeProcess(among)) : super.leader(among);
  }

  /** @throws Error during a takeover */
  async activeProcess(among: readonly string[] = this.ids): Promise<string | undefined> {
    const url = await activeUrl(among.map((id) => this.url(id)));
    return among.find((id) => this.url(id) === url);
  }

  url(id: string): string {
    return this.member(id).place.clientUrl;
  }

  member(id: string): ClusterMember {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`no node ${id}`);
    return member;
  }

  /** What has ended by itself since the last call. */
  takeUnaskedEnds(): readonly UnaskedEnd[] {
    return this.ids.flatMap((id) => this.member(id).unaskedEnds.splice(0));
  }

  /** All processes at the same moment, as when the power of all machines fails (but what the system cached is kept). */
  async killEverything(): Promise<void> {
    const members = [...this.members.values()];
    await Promise.all(members.flatMap((member) => [member.endNode('SIGKILL'), member.killPostgres()]));
  }

  async startEverything(): Promise<void> {
    await Promise.all([...this.members.values()].map((member) => member.startPostgres()));
    for (const member of this.members.values()) member.startNode();
  }

  /** Data and logs are left where they are for a person to look at. */
  keepData(): void {
    this.keepsData = true;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.ending ??= this.end();
    return this.ending;
  }

  private async end(): Promise<void> {
    await Promise.all([...this.members.values()].map((member) => member.end()));
    if (!this.keepsData) rmSync(this.directory, { recursive: true, force: true });
    ProcessCluster.running.delete(this);
  }
}
