import { describe, expect, it } from 'vitest';
import { ClientNetwork } from './clients/client-network.js';
import { SdkClient } from './clients/sdk-client.js';
import { bytesOf } from './clients/text-bytes.js';
import { deafen } from './faults/network-faults.js';
import { fillDisk, stallDisk } from './faults/node-faults.js';
import type { SimulatedNode } from './node/simulated-node.js';
import { planFor } from './plan.js';
import { principalIn } from './world/node-settings.js';
import { Random } from './world/random.js';
import { World } from './world/world.js';

const FOR_GOOD_MS = 1e9;
const SETTLE_MS = 3_000;
/** The SDK's default. */
const REQUEST_TIMEOUT_MS = 10_000;
const CLIENTS = 6;
const CHECKPOINTS = { everyEntries: 5, trailingEntries: 0 };

class Cluster {
  readonly world: World;
  private readonly context;
  private clientCount = 0;

  constructor(seed: number, nodeCount: number) {
    const timing = { electionTimeoutMs: 600, heartbeatIntervalMs: 150 };
    const plan = { ...planFor({ seed, profile: 'calm' }), ...timing, nodeCount, checkpoints: CHECKPOINTS };
    const world = new World(plan);
    const random = new Random(seed, 'clients');
    const rates = () => ({ loss: 0, late: 0 });
    const network = new ClientNetwork({
      queue: world.queue,
      nodes: world.nodes,
      principal: principalIn(plan),
      random,
      rates,
    });
    this.world = world;
    this.context = { world, network, random };
    for (const node of world.nodes) node.start();
  }

  get leader(): SimulatedNode {
    return this.world.nodes.find(({ incarnation }) => incarnation?.isLeader === true) ?? expect.fail('nobody leads');
  }

  async pass(ms: number): Promise<void> {
    await this.world.runUntil(this.world.nowMs + ms);
  }

  async finish<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    await this.world.runUntil(this.world.nowMs + 10 * REQUEST_TIMEOUT_MS, () => isSettled);
    expect(this.world.violation).toBeNull();
    expect(isSettled).toBe(true);
    return promise;
  }

  async connect(nodes = this.world.nodes) {
    const number = (this.clientCount += 1);
    const times = { sessionTtlMs: 10_000, requestTimeoutMs: REQUEST_TIMEOUT_MS, clockRate: 1, nodeClockRateMax: 1 };
    const client = new SdkClient(this.context, { name: `c${number}`, number, ...times });
    const core = await client.opened(nodes.map(({ id }) => id));
    return core === null ? expect.fail(`client ${number} could not connect`) : SdkClient.publicApiOf(core);
  }

  /** Nothing is tried twice: the client must find a serving node within the time-out of each call. */
  async work(connected = this.connect()): Promise<void> {
    const client = await connected;
    const name = `lock-${this.context.random.bits48()}`;
    const lock = await client.lock(name).acquire();
    await client.kv.put(name, bytesOf('value'));
    expect(await client.kv.get(name)).not.toBeNull();
    await lock.release();
  }

  block(from: SimulatedNode, to: SimulatedNode): void {
    if (from !== to) this.world.network.setBlocked({ from: from.id, to: to.id }, true, 'never');
  }
}

async function needSnapshot(cluster: Cluster, node: SimulatedNode): Promise<void> {
  node.crash({ peersLearn: true });
  for (let round = 0; round < 5; round += 1) {
    await cluster.finish(cluster.work(cluster.connect([cluster.leader])));
    await cluster.pass(SETTLE_MS);
  }
  expect(cluster.leader.disk.image.base.index).toBeGreaterThan(node.disk.image.lastIndex);
  // The node starts and hears the leader; only then is its disk full.
  node.start();
  await cluster.world.runUntil(
    cluster.world.nowMs + SETTLE_MS,
    () => (node.incarnation?.service.node.leaderId ?? null) !== null,
  );
  fillDisk(cluster.world, node, FOR_GOOD_MS);
}

/** In each of these a node accepts connections and responds to `status`. */
const STATES: Record<string, (cluster: Cluster, node: SimulatedNode) => Promise<void> | void> = {
  'needs a snapshot and has a full disk': needSnapshot,
  'has a full disk': ({ world }, node) => fillDisk(world, node, FOR_GOOD_MS),
  'has a disk that hangs': ({ world }, node) => stallDisk(world, node, FOR_GOOD_MS),
  'cannot load its store': ({ world }, node) => {
    node.crash({ peersLearn: true });
    stallDisk(world, node, FOR_GOOD_MS);
    node.start();
  },
  'hears nobody': ({ world }, node) => deafen(world, node.id),
  'is heard by nobody': (cluster, node) => cluster.world.nodes.forEach((other) => cluster.block(node, other)),
  'is cut off from the leader only': (cluster, node) => {
    cluster.block(node, cluster.leader);
    cluster.block(cluster.leader, node);
  },
};

async function started(seed: number, nodeCount: number) {
  const cluster = new Cluster(seed, nodeCount);
  await cluster.pass(SETTLE_MS);
  const followers = cluster.world.nodes.filter((node) => node !== cluster.leader);
  return { cluster, minority: followers.slice(0, (nodeCount - 1) / 2) };
}

describe.each(Object.entries(STATES))('a minority that %s', (_, harm) => {
  it.each([
    { seed: 1, nodeCount: 3, sinceMs: 0 },
    { seed: 2, nodeCount: 3, sinceMs: 5_000 },
    { seed: 3, nodeCount: 5, sinceMs: 0 },
  ])('is left by old and new clients: %j', async ({ seed, nodeCount, sinceMs }) => {
    const { cluster, minority } = await started(seed, nodeCount);
    const old = Array.from({ length: CLIENTS }, () => cluster.connect());
    await cluster.finish(Promise.all(old));
    for (const node of minority) await harm(cluster, node);
    await cluster.pass(sinceMs);
    const fresh = Array.from({ length: CLIENTS }, () => cluster.connect());
    await cluster.finish(Promise.all([...old, ...fresh].map((client) => cluster.work(client))));
  });
});

describe('a follower that hears its leader and cannot catch up', () => {
  it('announces no leader, is not ready and refuses with the cause, until it has caught up', async () => {
    const { cluster, minority } = await started(1, 3);
    const follower = minority[0] ?? expect.fail('no follower');
    await needSnapshot(cluster, follower);
    const { node } = follower.incarnation?.service ?? expect.fail('it is down');
    await cluster.world.runUntil(cluster.world.nowMs + 60_000, () => node.isBehind && node.leaderId !== null);
    expect([node.leaderId, node.servingLeaderId, node.isReady]).toEqual([cluster.leader.id, null, false]);
    await expect(node.serving.readBarrier()).rejects.toThrow('cannot keep up with the leader');

    const announced: (string | null)[] = [];
    node.onServingLeaderChanged((leaderId) => announced.push(leaderId));
    follower.disk.health.fullUntilMs = 0;
    await cluster.pass(30_000);
    expect([announced.at(-1), node.isReady]).toEqual([cluster.leader.id, true]);
  });
});
