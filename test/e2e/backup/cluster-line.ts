import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { VERSION, type NodeOptions, type NodeService, type Stores } from '@latchkey/node-service';
import { nodeId, seededRandom, type NodeId } from '@latchkey/raft';
import { Latchkey } from '@latchkey/sdk';
import { MemoryCheckpointStore, MemoryDisk, MemoryIdentityStore, MemoryLogStore } from '@latchkey/storage-memory';
import { expect, onTestFinished } from 'vitest';
import { readSettings } from '../../../apps/sdk/src/connect-options.js';
import { newLeaseId } from '../../../apps/sdk/src/node/lease-id.js';
import { Backups } from '../../../apps/server/src/backup/backups.js';
import { restoreNode } from '../../../apps/server/src/backup/restore-node.js';
import { firstRevision } from '../../../apps/server/src/copies/first-revision.js';
import { renewStore } from '../../../apps/server/src/copies/renew-store.js';
import { ClusterClock } from '../../../libs/testing/src/cluster-clock.js';
import { PeerNetwork } from '../../../libs/testing/src/peer-network.js';
import { TestClient } from '../../../libs/testing/src/test-client.js';
import { endpointOf, SILENT, TestNode } from '../../../libs/testing/src/test-node.js';
import { scratchDirectory } from '../../support/scratch.js';

const N1 = nodeId('n1');
const MEMBERS = [N1, nodeId('n2'), nodeId('n3')];

const storesOn = (disk: MemoryDisk): Stores => ({
  logStore: new MemoryLogStore(disk),
  checkpoints: new MemoryCheckpointStore(disk),
  identity: new MemoryIdentityStore(disk),
  verifier: null,
});

/** Clusters that replace each other, in virtual time. Nodes, backups, restores and jumps are the real ones, on memory stores. */
export class ClusterLine {
  readonly clock = new ClusterClock('manual');
  readonly network = new PeerNetwork(this.clock);
  readonly warnings: string[] = [];
  nodes: TestNode[];
  private readonly random: () => number;
  private clusterId: string = randomUUID();
  private firstDisk = new MemoryDisk(randomUUID());

  constructor(seed: number) {
    this.random = seededRandom(seed, 'nodes');
    this.nodes = [this.nodeOn(N1, [N1], this.firstDisk)];
    onTestFinished(() => this.clock.stop());
  }

  get running(): NodeService[] {
    return this.nodes.flatMap(({ service }) => service ?? []);
  }

  /** Starts those of the first `count` nodes that are down, and does not wait for a leader. */
  async start(options: Partial<NodeOptions> = {}, count = this.nodes.length): Promise<void> {
    const down = this.nodes.slice(0, count).filter(({ service }) => service === null);
    const { clusterId } = this;
    await this.settle(Promise.all(down.map((node) => node.start({ clusterId, ...options }))));
  }

  async stop(): Promise<void> {
    for (const node of this.nodes) node.crash();
    await this.clock.advance(100);
  }

  async connect(id: NodeId = N1): Promise<Latchkey> {
    const parts = { clock: this.clock, nodes: this.nodes, newLeaseId, random: () => 0 };
    const { core } = new TestClient(parts, readSettings({ endpoints: [endpointOf(id)], requestTimeoutMs: 30_000 }));
    await core.open();
    return new Latchkey(core);
  }

  /** Takes a lock through each running node, as early as that allows. */
  tokens(): Promise<number[]> {
    const take = async ({ id }: TestNode): Promise<number> => {
      await using client = await this.connect(id);
      return (await client.lock(id).acquire()).fencingToken;
    };
    return this.settle(Promise.all(this.nodes.filter(({ service }) => service !== null).map(take)));
  }

  async backUp(clockErrorMs = 0): Promise<string> {
    const [{ node } = expect.fail('no node runs')] = this.running;
    await this.clock.advance(10);
    const backups = new Backups({
      clusterId: this.clusterId,
      nodeId: N1,
      programVersion: VERSION,
      replica: node.replica,
      openCheckpoint: () => node.openCheckpoint(),
      wallTimeMs: () => this.clock.wallTimeMs() + clockErrorMs,
    });
    const backup = await this.settle(backups.open());
    const chunks: Uint8Array[] = [];
    const read = async (): Promise<void> => {
      for await (const chunk of backup.chunks) chunks.push(chunk);
    };
    await this.settle(read().then(() => backup.close()));
    const path = join(scratchDirectory(), 'backup');
    await writeFile(path, chunks);
    return path;
  }

  /** Stops the cluster, and restores the nodes of another one at different times, by one command or by one for each. */
  async restore(path: string, size: number, isOneCommand = size === 1, clockErrorMs = 0): Promise<void> {
    await this.stop();
    const restoredAtMs = isOneCommand ? this.clock.wallTimeMs() + clockErrorMs : undefined;
    const members = MEMBERS.slice(0, size);
    const target = { clusterId: randomUUID(), peers: new Map(members.map((id) => [id, endpointOf(id)])) };
    this.clusterId = target.clusterId;
    this.nodes = [];
    for (const id of members) {
      const disk = new MemoryDisk(randomUUID());
      if (id === N1) this.firstDisk = disk;
      await restoreNode({ path, restoredAtMs, openStores: async () => storesOn(disk) }, { ...target, nodeId: id });
      this.nodes.push(this.nodeOn(id, members, disk));
      await this.clock.advance(1_000);
    }
  }

  /** Stops the only node, and does what a process with standbys does after a reboot, or on a copy. */
  async jump(isCopy: boolean, clockErrorMs = 0): Promise<void> {
    await this.stop();
    const nowMs = this.clock.wallTimeMs() + clockErrorMs;
    const clocks = { processNowMs: nowMs, databaseNowMs: nowMs, declaredRevision: null };
    await renewStore(storesOn(this.firstDisk), {
      nodeId: N1,
      clock: this.clock,
      verdict: { raisesTokens: true, endsLeases: isCopy, renamesHistory: isCopy },
      revisionAbove: (issued) => firstRevision({ ...clocks, issued }),
    });
    await this.clock.advance(100);
  }

  async grow(): Promise<void> {
    const [{ administration } = expect.fail('no node runs')] = this.running;
    const added = MEMBERS.slice(this.nodes.length);
    this.nodes.push(...added.map((id) => this.nodeOn(id, MEMBERS, new MemoryDisk(randomUUID()))));
    await this.start({ join: true });
    for (const id of added) await this.settle(administration.addMember(id, endpointOf(id)));
    await this.clock.advance(2_000);
    for (const id of added) await this.settle(administration.promoteMember(id));
  }

  /** Skips time until the promise has settled. */
  async settle<Result>(promise: Promise<Result>): Promise<Result> {
    const settled = Promise.allSettled([promise]);
    while ((await Promise.race([settled, this.clock.advance(10)])) === undefined);
    return promise;
  }

  private nodeOn(id: NodeId, members: readonly NodeId[], disk: MemoryDisk): TestNode {
    const { clock, network, random } = this;
    const logger = { ...SILENT, warn: (message: string): void => void this.warnings.push(message) };
    return new TestNode(id, { members, clock, network, random, logger }, disk);
  }
}
