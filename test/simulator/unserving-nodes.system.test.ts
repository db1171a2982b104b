import { describe, expect, it } from 'vitest';
import { deafen } from './faults/network-faults.js';
import { fillDisk, stallDisk } from './faults/node-faults.js';
import type { SimulatedNode } from './node/simulated-node.js';
import { Cluster } from './test-support/cluster.js';

const FOR_GOOD_MS = 1e9;
const SETTLE_MS = 3_000;
const CLIENTS = 6;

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
